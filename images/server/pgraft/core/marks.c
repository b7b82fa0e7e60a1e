/*
 * marks.c
 *	  See marks.h.
 *
 * file	string group_id, u64 series, u64 run, for each run (u64 id, u64 count), for each node a mark, u32 crc32
 * mark	u64 joined_at, u64 series, u64 run, u64 run_id, u64 count
 */
#include "core/marks.h"

#include "core/codec.h"

#define CHECKED_SIZE (PGRAFT_MARKS_FILE_SIZE - 4)

void
pgraft_marks_begin_run(PgraftMarks *marks, const char *group_id, uint64_t random)
{
	if (strcmp(marks->group_id, group_id) != 0)
	{
		*marks = (PgraftMarks){.series = random};
		strcpy(marks->group_id, group_id);
	}
	marks->run++;
	marks->runs[marks->run % PGRAFT_MARK_RUNS] = (PgraftRun){.id = random};
}

void
pgraft_marks_advance(PgraftMarks *marks)
{
	marks->runs[marks->run % PGRAFT_MARK_RUNS].count++;
}

PgraftMark
pgraft_marks_newest(const PgraftMarks *marks, uint64_t joined_at)
{
	const PgraftRun *run = &marks->runs[marks->run % PGRAFT_MARK_RUNS];

	return (PgraftMark){
		.joined_at = joined_at, .series = marks->series, .run = marks->run, .run_id = run->id, .count = run->count};
}

bool
pgraft_marks_went_back(const PgraftMarks *marks, uint64_t joined_at, const PgraftMark *recalled)
{
	const PgraftRun *run = &marks->runs[recalled->run % PGRAFT_MARK_RUNS];

	if (recalled->count == 0)
		return false;
	if (recalled->joined_at > joined_at)
		return true;
	if (recalled->series != marks->series)
		return false;
	if (recalled->run > marks->run)
		return true;
	return marks->run - recalled->run < PGRAFT_MARK_RUNS &&
		   (recalled->run_id != run->id || recalled->count > run->count);
}

void
pgraft_put_mark(ByteWriter *w, const PgraftMark *mark)
{
	put_u64(w, mark->joined_at);
	put_u64(w, mark->series);
	put_u64(w, mark->run);
	put_u64(w, mark->run_id);
	put_u64(w, mark->count);
}

void
pgraft_get_mark(ByteReader *r, PgraftMark *mark)
{
	mark->joined_at = get_u64(r);
	mark->series = get_u64(r);
	mark->run = get_u64(r);
	mark->run_id = get_u64(r);
	mark->count = get_u64(r);
}

void
pgraft_marks_encode(const PgraftMarks *marks, uint8_t *file)
{
	ByteWriter w = {.buf = file, .size = PGRAFT_MARKS_FILE_SIZE};

	put_string(&w, marks->group_id, sizeof marks->group_id);
	put_u64(&w, marks->series);
	put_u64(&w, marks->run);
	for (int i = 0; i < PGRAFT_MARK_RUNS; i++)
	{
		put_u64(&w, marks->runs[i].id);
		put_u64(&w, marks->runs[i].count);
	}
	for (int id = 1; id <= PGRAFT_MAX_NODES; id++)
		pgraft_put_mark(&w, &marks->heard[id]);
	put_u32(&w, pgraft_crc32(file, w.pos));
}

void
pgraft_marks_decode(const uint8_t *file, PgraftMarks *marks)
{
	ByteReader r = {.buf = file, .size = PGRAFT_MARKS_FILE_SIZE};

	memset(marks, 0, sizeof *marks);
	get_string(&r, marks->group_id, sizeof marks->group_id);
	marks->series = get_u64(&r);
	marks->run = get_u64(&r);
	for (int i = 0; i < PGRAFT_MARK_RUNS; i++)
	{
		marks->runs[i].id = get_u64(&r);
		marks->runs[i].count = get_u64(&r);
	}
	for (int id = 1; id <= PGRAFT_MAX_NODES; id++)
		pgraft_get_mark(&r, &marks->heard[id]);
	if (get_u32(&r) != pgraft_crc32(file, CHECKED_SIZE) || r.failed)
		memset(marks, 0, sizeof *marks);
}
