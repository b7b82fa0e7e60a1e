/*
 * past_test.c
 *	  Tests which groups a lineage ends, which marks prove a restored volume, and their messages.
 */
#include "core/lineage.h"
#include "core/marks.h"

#include "peer_frame.h"

#define OLD	  "00000000000000000000000000000001"
#define FIRST "00000000000000000000000000000002"
#define NEW	  "00000000000000000000000000000003"
#define OTHER "00000000000000000000000000000004"

static PgraftLineage
recovered_twice(void)
{
	PgraftLineage lineage = {0};

	pgraft_lineage_push(&lineage, OLD);
	pgraft_lineage_push(&lineage, FIRST);
	pgraft_lineage_push(&lineage, NEW);
	return lineage;
}

TEST(a_lineage_ends_the_replaced_groups_and_no_other)
{
	PgraftLineage lineage = recovered_twice();

	CHECK(pgraft_lineage_ends(&lineage, OLD) && pgraft_lineage_ends(&lineage, FIRST));
	CHECK(!pgraft_lineage_ends(&lineage, NEW) && !pgraft_lineage_ends(&lineage, OTHER));
	CHECK(!pgraft_lineage_ends(&lineage, ""));
	pgraft_lineage_push(&lineage, OLD);
	CHECK(!pgraft_lineage_ends(&lineage, OLD));
}

TEST(a_full_lineage_drops_its_oldest_group)
{
	PgraftLineage lineage = recovered_twice();

	for (int i = 3; i <= PGRAFT_LINEAGE_GROUPS; i++)
		pgraft_lineage_push(&lineage, OTHER);
	CHECK_INT(lineage.n, PGRAFT_LINEAGE_GROUPS);
	CHECK(pgraft_lineage_ends(&lineage, FIRST) && !pgraft_lineage_ends(&lineage, OLD));
}

TEST(a_lineage_is_read_up_to_its_first_damaged_line)
{
	const PgraftLineage lineage = recovered_twice();
	char text[PGRAFT_LINEAGE_TEXT_SIZE];
	PgraftLineage read;

	pgraft_lineage_format(&lineage, text);
	pgraft_lineage_parse(text, &read);
	CHECK_BYTES(&read, &lineage, sizeof read);
	text[80] = '\0';
	pgraft_lineage_parse(text, &read);
	CHECK_INT(read.n, 2);
}

/* Starts the member and stores that many marks. */
static PgraftMark
run_for(PgraftMarks *marks, uint64_t random, int count)
{
	pgraft_marks_begin_run(marks, OLD, random);
	while (count-- > 0)
		pgraft_marks_advance(marks);
	return pgraft_marks_newest(marks, 0);
}

TEST(no_mark_that_was_stored_is_held_against_a_server_however_often_it_restarts)
{
	PgraftMarks marks = {0};
	PgraftMark sent[3 * PGRAFT_MARK_RUNS];

	for (int i = 0; i < 3 * PGRAFT_MARK_RUNS; i++)
	{
		PgraftMarks unstored = marks;

		run_for(&unstored, 1000, 0);
		sent[i] = run_for(&marks, (uint64_t) i + 1, 1 + i % 3);
		for (int earlier = 0; earlier <= i; earlier++)
			CHECK(!pgraft_marks_went_back(&marks, 0, &sent[earlier]) &&
				  (earlier == i || !pgraft_marks_went_back(&unstored, 0, &sent[earlier])));
	}
}

TEST(a_later_mark_proves_a_restored_volume_however_far_that_counts_on)
{
	PgraftMarks marks = {0};
	PgraftMarks snapshot;
	PgraftMark same_run;
	PgraftMark next_run;

	run_for(&marks, 1, 5);
	snapshot = marks;
	pgraft_marks_advance(&marks);
	same_run = pgraft_marks_newest(&marks, 0);
	next_run = run_for(&marks, 2, 1);
	for (uint64_t start = 3; start < 6; start++)
	{
		CHECK(pgraft_marks_went_back(&snapshot, 0, &same_run) && pgraft_marks_went_back(&snapshot, 0, &next_run));
		run_for(&snapshot, start, 100);
	}
}

TEST(a_mark_of_a_later_membership_proves_it_too_and_one_of_an_earlier_does_not)
{
	PgraftMarks marks = {0};
	const PgraftMark recalled = {.joined_at = 20, .series = 7, .run = 9, .run_id = 7, .count = 9};

	run_for(&marks, 1, 1);
	CHECK(pgraft_marks_went_back(&marks, 19, &recalled));
	CHECK(!pgraft_marks_went_back(&marks, 20, &recalled) && !pgraft_marks_went_back(&marks, 21, &recalled));
}

TEST(a_torn_file_begins_a_series_against_which_nothing_is_held)
{
	PgraftMarks marks = {0};
	PgraftMarks read;
	uint8_t file[PGRAFT_MARKS_FILE_SIZE];
	const PgraftMark sent = run_for(&marks, 1, 5);

	marks.heard[PGRAFT_MAX_NODES] = sent;
	pgraft_marks_encode(&marks, file);
	pgraft_marks_decode(file, &read);
	CHECK(read.series == sent.series && read.runs[1].count == 5 && read.heard[PGRAFT_MAX_NODES].count == 5);
	for (size_t i = 0; i < sizeof file; i++)
	{
		file[i] ^= 1;
		pgraft_marks_decode(file, &read);
		run_for(&read, 2, 0);
		CHECK(!pgraft_marks_went_back(&read, 0, &sent) && read.heard[PGRAFT_MAX_NODES].count == 0);
		file[i] ^= 1;
	}
}

TEST(what_was_heard_in_another_group_is_forgotten)
{
	PgraftMarks marks = {0};

	marks.heard[2] = run_for(&marks, 1, 5);
	pgraft_marks_begin_run(&marks, NEW, 2);
	CHECK_INT(marks.heard[2].count, 0);
}

TEST(the_messages_arrive_whole_or_not_at_all)
{
	const PgraftPeerMessage sent[] = {
		{.type = PGRAFT_PEER_LINEAGE, .u.lineage = recovered_twice()},
		{.type = PGRAFT_PEER_RECALL, .u.marked = {OLD, {1, 2, 3, 4, 5}}},
		{.type = PGRAFT_PEER_MARK, .u.marked = {OLD, {1, 2, 3, 4, 5}}},
		{.type = PGRAFT_PEER_ABSENT, .term = 7},
	};
	PgraftPeerMessage received;

	for (size_t i = 0; i < sizeof sent / sizeof sent[0]; i++)
	{
		const size_t size = encode(&sent[i]);

		CHECK(decode(size, &received));
		decode_and_encode_again(size);
		for (size_t shorter = 0; shorter < size; shorter++)
			CHECK(!decode(shorter, &received));
	}
	CHECK_INT(encode(&(PgraftPeerMessage){.type = PGRAFT_PEER_LINEAGE}), 0);
	CHECK_INT(encode(&(PgraftPeerMessage){.type = PGRAFT_PEER_RECALL}), 0);
	CHECK_INT(encode(&(PgraftPeerMessage){.type = PGRAFT_PEER_ABSENT}), 0);
}
