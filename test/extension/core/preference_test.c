/*
 * preference_test.c
 *	  Tests what the log says of the preferred primaries, and the formats that carry it (safety.md R43).
 */
#include "core/preference.h"

#include "core/request_checks.h"

#include "applied_state.h"
#include "peer_frame.h"

#define MINUTE (60 * 1000)

static uint64_t term;
static int64_t now;

static void
promote(int32_t node_id)
{
	PgraftEntry record = entry_of(PGRAFT_ENTRY_RECORD, ++term, node_id);

	record.at_ms = now;
	record.u.record.n_entries = 1;
	record.u.record.entries[0] = history_entry(term, node_id, (uint32_t) term + 1, (uint32_t) term, 0x1000 * term);
	CHECK(apply_intent(&state, term, node_id) && pgraft_state_apply(&state, &record));
}

static void
transfer(int32_t node_id, PgraftTransferCause cause)
{
	PgraftEntry entry = entry_of(PGRAFT_ENTRY_TRANSFER, term, node_id);

	entry.u.cause = cause;
	CHECK(pgraft_state_apply(&state, &entry));
}

/* Node 1 leads. */
static void
prefer(const char *ids)
{
	pgraft_state_init(&state);
	term = 0;
	now = entry_of(PGRAFT_ENTRY_CONFIG, 1, 1).at_ms;
	promote(1);
	CHECK(apply_config(&state, "preferred_primary", ids));
}

/* Node 2 takes over, node 1 gets leadership back, and fails after leading for so long. */
static void
return_and_fail_after(int64_t led_ms)
{
	transfer(1, PGRAFT_TRANSFER_RETURN);
	promote(1);
	now += led_ms;
	promote(2);
}

TEST(ids_are_read_in_any_order_and_written_rising)
{
	char text[PGRAFT_PREFERENCE_SIZE];

	prefer("9,1,2,3,4,5,6,7,8,1");
	pgraft_preference_format(state.preference.nodes, text);
	CHECK_TEXT(text, "1,2,3,4,5,6,7,8,9");
	CHECK_TEXT(last_event()->detail, "preferred_primary = \"9,1,2,3,4,5,6,7,8,1\"");
}

TEST(other_text_is_refused_as_a_request_and_as_an_entry)
{
	const char *const bad[] = {"0", "10", "a", "1,", ",1", "1,,2", "1 2", " 1", "-1"};

	prefer("2");
	for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
	{
		PgraftRequest request = {.kind = PGRAFT_REQUEST_SET_CONFIG, .key = "preferred_primary"};
		PgraftOutcome outcome = {0};

		strcpy(request.value, bad[i]);
		CHECK(!pgraft_request_valid(&request, &outcome));
		CHECK_INT(outcome.code, PGRAFT_OUTCOME_INVALID);
		CHECK_REFUSED(apply_config(&state, "preferred_primary", bad[i]));
	}
}

TEST(a_manual_switchover_to_another_server_begins_a_rest_that_outlasts_failovers)
{
	prefer("1");
	transfer(2, PGRAFT_TRANSFER_MANUAL);
	CHECK(!state.preference.rests);
	promote(2);
	CHECK(state.preference.rests);
	promote(1);
	promote(3);
	CHECK(state.preference.rests);
}

TEST(setting_the_preference_or_a_manual_switchover_to_a_preferred_server_ends_the_rest)
{
	prefer("1");
	transfer(2, PGRAFT_TRANSFER_MANUAL);
	promote(2);
	CHECK(apply_config(&state, "preferred_primary", "1"));
	CHECK(!state.preference.rests);
	transfer(3, PGRAFT_TRANSFER_MANUAL);
	promote(3);
	transfer(1, PGRAFT_TRANSFER_MANUAL);
	promote(1);
	CHECK(!state.preference.rests);
}

TEST(no_rest_follows_a_stop_or_a_failover_after_an_aborted_manual_switchover)
{
	prefer("1");
	transfer(2, PGRAFT_TRANSFER_OTHER);
	promote(2);
	CHECK(!state.preference.rests);
	transfer(3, PGRAFT_TRANSFER_MANUAL);
	transfer(2, PGRAFT_TRANSFER_OTHER);
	promote(3);
	CHECK(!state.preference.rests);
}

TEST(returns_count_until_a_preferred_server_has_led_for_ten_minutes)
{
	prefer("1");
	promote(2);
	return_and_fail_after(10 * MINUTE - 1);
	CHECK_INT(state.preference.returns, 1);
	now += 60 * MINUTE;
	promote(3);
	return_and_fail_after(MINUTE);
	CHECK_INT(state.preference.returns, 2);
	return_and_fail_after(10 * MINUTE);
	CHECK_INT(state.preference.returns, 0);
}

TEST(a_clock_that_goes_back_forgets_no_return)
{
	prefer("1");
	promote(2);
	return_and_fail_after(-MINUTE);
	CHECK_INT(state.preference.returns, 1);
}

TEST(aborted_returns_count_up_to_a_limit)
{
	prefer("2");
	for (int i = 0; i < 300; i++)
		transfer(2, PGRAFT_TRANSFER_RETURN);
	CHECK_INT(state.preference.returns, PGRAFT_MOST_RETURNS);
	CHECK_TEXT(last_event()->detail, "leadership was asked to go to node 2, the preferred primary");
}

TEST(a_snapshot_keeps_the_preference_and_has_the_former_version_without_one)
{
	static uint8_t bytes[131072];
	static PgraftState read;
	static const PgraftPreference none;
	const char *why = "";

	prefer("1,4");
	promote(2);
	return_and_fail_after(MINUTE);
	transfer(3, PGRAFT_TRANSFER_MANUAL);
	promote(3);
	transfer(2, PGRAFT_TRANSFER_MANUAL);
	CHECK(pgraft_snapshot_decode(bytes, pgraft_snapshot_encode(&state, bytes, sizeof bytes), &read, &why));
	CHECK_INT(bytes[4], 3);
	CHECK_BYTES(&read, &state, sizeof state);

	CHECK(apply_config(&state, "preferred_primary", ""));
	transfer(2, PGRAFT_TRANSFER_RETURN);
	promote(2);
	CHECK_BYTES(&state.preference, &none, sizeof none);
	CHECK(pgraft_snapshot_encode(&state, bytes, sizeof bytes) > 0);
	CHECK_INT(bytes[4], 2);
}

TEST(only_an_entry_with_a_cause_has_a_byte_for_it)
{
	PgraftEntry entry = entry_of(PGRAFT_ENTRY_TRANSFER, 4, 2);
	PgraftEntry read;
	uint8_t bytes[64];
	const char *why = "";

	CHECK_INT(pgraft_entry_encode(&entry, bytes, sizeof bytes), 22);
	entry.u.cause = PGRAFT_TRANSFER_RETURN;
	CHECK_INT(pgraft_entry_encode(&entry, bytes, sizeof bytes), 23);
	CHECK(pgraft_entry_decode(bytes, 23, &read, &why));
	CHECK_INT(read.u.cause, PGRAFT_TRANSFER_RETURN);
	bytes[22] = 3;
	CHECK(!pgraft_entry_decode(bytes, 23, &read, &why));
}

TEST(a_request_carries_its_cause_and_a_report_its_slots)
{
	PgraftPeerMessage request = {.type = PGRAFT_PEER_REQUEST, .term = 3, .seq = 1};
	PgraftPeerMessage ack = {.type = PGRAFT_PEER_ACK, .term = 3, .u.report = {.term = 3}};
	PgraftPeerMessage read;
	size_t plain;

	request.u.request = (PgraftRequest){.kind = PGRAFT_REQUEST_TRANSFER, .node_id = 2};
	plain = encode(&request);
	request.u.request.cause = PGRAFT_TRANSFER_MANUAL;
	CHECK_INT(encode(&request), plain + 1);
	CHECK(decode(plain + 1, &read));
	CHECK_INT(read.u.request.cause, PGRAFT_TRANSFER_MANUAL);

	plain = encode(&ack);
	ack.u.report.slots = 0xfeedbeef;
	CHECK_INT(encode(&ack), plain + 4);
	CHECK(decode(plain + 4, &read));
	CHECK_INT(read.u.report.slots, 0xfeedbeef);
	read.u.report.slots++;
	CHECK(!pgraft_report_equal(&read.u.report, &ack.u.report));
}
