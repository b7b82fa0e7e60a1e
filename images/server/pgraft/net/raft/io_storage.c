/*
 * io_storage.c
 *	  See io.h. This file wraps libraft's storage and keeps the promises (promises.h) in step with it.
 */
#include <stdio.h>
#include <string.h>

#include "net/raft/io_private.h"

PgraftIo *pgraft_io_layer;

static void
die(const char *what, int rc, const struct raft_io *io)
{
	char message[RAFT_ERRMSG_BUF_SIZE + 128];

	snprintf(message, sizeof message, "could not %s: %s (%s)", what, raft_strerror(rc), io->errmsg);
	pgraft_io_layer->fatal(message);
}

/* Raise a promise only after libraft's own write is durable. */
static void
promise(PgraftPromise promised)
{
	PgraftPromises *promises = &pgraft_io_layer->promises;
	char message[128];
	int rc;

	if (!promises->open || memcmp(&promised, &promises->kept, sizeof promised) == 0)
		return;
	rc = pgraft_promises_keep(promises, &promised);
	if (rc == 0)
		return;
	snprintf(message, sizeof message, "could not write down what it has promised: %s", strerror(rc));
	pgraft_io_layer->fatal(message);
}

static void
promise_last(raft_index last)
{
	PgraftPromise promised = pgraft_io_layer->promises.kept;

	promised.last = last;
	promise(promised);
}

/*
 * libraft rewrites the term with every vote it grants, even a repeated one. That briefly erases the vote on disk, and a
 * crash then would let this member vote twice. So an unchanged term is not written.
 */
static int
set_term(struct raft_io *io, raft_term term)
{
	PgraftIo *layer = pgraft_io_layer;
	int rc;

	if (term == layer->stored_term)
		return 0;
	rc = layer->original.set_term(io, term);
	if (rc != 0)
		die("write the Raft term", rc, io);
	layer->stored_term = term;
	layer->stored_vote = 0;
	promise((PgraftPromise){.term = term, .last = layer->promises.kept.last});
	return rc;
}

static int
set_vote(struct raft_io *io, raft_id id)
{
	PgraftIo *layer = pgraft_io_layer;
	PgraftPromise promised = layer->promises.kept;
	int rc;

	if (id == layer->stored_vote)
		return 0;
	rc = layer->original.set_vote(io, id);
	if (rc != 0)
		die("write the Raft vote", rc, io);
	layer->stored_vote = id;
	promised.vote = id;
	promise(promised);
	if (id == layer->self)
		layer->counters.elections++;
	return rc;
}

typedef struct PgraftAppend
{
	struct PgraftAppend *next;
	struct raft_io_append *req;
	raft_io_append_cb done;
	raft_index last; /* the last index it makes durable; lowered if the log is truncated meanwhile */
	raft_index first;
	const struct raft_entry *entries;
	unsigned n;
} PgraftAppend;

static PgraftAppend *
take_append(const struct raft_io_append *req)
{
	for (PgraftAppend **a = &pgraft_io_layer->appends; *a != NULL; a = &(*a)->next)
		if ((*a)->req == req)
		{
			PgraftAppend *taken = *a;

			*a = taken->next;
			return taken;
		}
	return NULL;
}

static void
appended(struct raft_io_append *req, int status)
{
	PgraftAppend *a = take_append(req);
	raft_io_append_cb done = a->done;

	if (status == 0 && a->last > pgraft_io_layer->promises.kept.last)
		promise_last(a->last);
	raft_free(a);

	/* libraft would ignore a failure, and acknowledge the next write across the hole. */
	if (status != 0 && status != RAFT_CANCELED)
		die("append to the Raft log", status, &pgraft_io_layer->original);
	done(req, status);
}

static int
io_append(struct raft_io *io, struct raft_io_append *req, const struct raft_entry entries[], unsigned n,
		  raft_io_append_cb cb)
{
	PgraftAppend *a = raft_malloc(sizeof *a);
	int rc;

	if (a == NULL)
		die("append to the Raft log", RAFT_NOMEM, io);
	*a = (PgraftAppend){.next = pgraft_io_layer->appends,
						.req = req,
						.done = cb,
						.last = pgraft_io_layer->log_end + n,
						.first = pgraft_io_layer->log_end + 1,
						.entries = entries,
						.n = n};
	pgraft_io_layer->appends = a;
	rc = pgraft_io_layer->original.append(io, req, entries, n, appended);
	if (rc != 0)
		die("append to the Raft log", rc, io);
	pgraft_io_layer->log_end += n;
	pgraft_io_layer->counters.entries_appended += n;
	return rc;
}

bool
pgraft_io_is_being_written(raft_index index, raft_term term)
{
	for (const PgraftAppend *a = pgraft_io_layer->appends; a != NULL; a = a->next)
		if (index >= a->first && index - a->first < a->n && a->entries[index - a->first].term == term)
			return true;
	return false;
}

bool
pgraft_io_is_writing_snapshot(void)
{
	return pgraft_io_layer->snapshot_stored != NULL;
}

/* Lowers the promise before the log is truncated, also for writes in flight. */
static void
promise_no_more_than(raft_index last)
{
	for (PgraftAppend *a = pgraft_io_layer->appends; a != NULL; a = a->next)
		if (a->last > last)
			a->last = last;
	if (pgraft_io_layer->promises.kept.last > last)
		promise_last(last);
}

static int
truncate_log(struct raft_io *io, raft_index index)
{
	int rc;

	promise_no_more_than(index - 1);
	pgraft_io_layer->log_end = index - 1;
	rc = pgraft_io_layer->original.truncate(io, index);
	if (rc != 0)
		die("truncate the Raft log", rc, io);
	return rc;
}

static void
snapshot_stored(struct raft_io_snapshot_put *req, int status)
{
	raft_io_snapshot_put_cb cb = pgraft_io_layer->snapshot_stored;

	pgraft_io_layer->snapshot_stored = NULL;
	if (status != 0 && status != RAFT_CANCELED)
		die("write a Raft snapshot", status, &pgraft_io_layer->original);
	if (status == 0 && pgraft_io_layer->snapshot_end > pgraft_io_layer->promises.kept.last)
		promise_last(pgraft_io_layer->snapshot_end);
	cb(req, status);
}

/* libraft writes one snapshot at a time. One without trailing entries comes from the leader and replaces the log. */
static int
snapshot_put(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *req,
			 const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb)
{
	int rc;

	pgraft_io_layer->snapshot_stored = cb;
	pgraft_io_layer->snapshot_end = trailing == 0 ? snapshot->index : 0;
	if (trailing == 0)
	{
		promise_no_more_than(snapshot->index);
		pgraft_io_layer->log_end = snapshot->index;
	}
	rc = pgraft_io_layer->original.snapshot_put(io, trailing, req, snapshot, snapshot_stored);
	if (rc != 0)
		die("write a Raft snapshot", rc, io);
	return rc;
}

typedef struct SnapshotRead
{
	struct raft_io_snapshot_get own;
	struct raft_io_snapshot_get *req;
	raft_io_snapshot_get_cb done;
} SnapshotRead;

/* After a failure libraft would free fields of its message that it has never set. */
static void
snapshot_read(struct raft_io_snapshot_get *own, struct raft_snapshot *snapshot, int status)
{
	const SnapshotRead read = *(SnapshotRead *) own->data;

	raft_free(own->data);
	if (status != 0)
		die("read a Raft snapshot", status, &pgraft_io_layer->original);
	read.done(read.req, snapshot, status);
}

static int
snapshot_get(struct raft_io *io, struct raft_io_snapshot_get *req, raft_io_snapshot_get_cb cb)
{
	SnapshotRead *read = raft_malloc(sizeof *read);
	int rc;

	if (read == NULL)
		return RAFT_NOMEM;
	*read = (SnapshotRead){.own.data = read, .req = req, .done = cb};
	rc = pgraft_io_layer->original.snapshot_get(io, &read->own, snapshot_read);
	if (rc != 0)
		raft_free(read);
	return rc;
}

/* Is this server the only voter in the latest loaded configuration? */
static bool
is_only_voter(const struct raft_snapshot *snapshot, const struct raft_entry *entries, size_t n)
{
	struct raft_configuration decoded;
	const struct raft_configuration *newest = snapshot != NULL ? &snapshot->configuration : NULL;
	unsigned voters = 0;
	bool self = false;

	raft_configuration_init(&decoded);
	while (n > 0 && entries[n - 1].type != RAFT_CHANGE)
		n--;
	if (n > 0)
	{
		if (raft_configuration_decode(&entries[n - 1].buf, &decoded) != 0)
			return false; /* libraft decodes it again, and reports it */
		newest = &decoded;
	}
	for (unsigned i = 0; newest != NULL && i < newest->n; i++)
	{
		if (newest->servers[i].role != RAFT_VOTER)
			continue;
		voters++;
		self = self || newest->servers[i].id == pgraft_io_layer->self;
	}
	raft_configuration_close(&decoded);
	return self && voters == 1;
}

/* Writes the metadata first. Without it, the next start would consider the state lost. */
static int
begin_to_join(struct raft_io *io, raft_term *term)
{
	*term = 1;
	return set_term(io, *term);
}

/* Distinguishes damage from a transient read error. libraft reports a truncated file only as a "short read". */
static bool
is_damage(int rc, const struct raft_io *io)
{
	return rc == RAFT_CORRUPT || rc == RAFT_MALFORMED || (rc == RAFT_IOERR && strstr(io->errmsg, "short read") != NULL);
}

static void
expect_undamaged(int rc, const struct raft_io *io)
{
	char why[RAFT_ERRMSG_BUF_SIZE + 64];

	if (!is_damage(rc, io))
		return;
	snprintf(why, sizeof why, "its files are damaged: %s", io->errmsg);
	pgraft_io_layer->untrusted(why);
}

/* Reads the metadata. */
static int
io_init(struct raft_io *io, raft_id id, const char *address)
{
	int rc = pgraft_io_layer->original.init(io, id, address);

	expect_undamaged(rc, io);
	return rc;
}

/* Without a snapshot, the log must begin with a configuration. libraft asserts that. */
static void
expect_beginning(const struct raft_snapshot *snapshot, raft_index start_index, const struct raft_entry *entries,
				 size_t n)
{
	if (snapshot == NULL && n > 0 && (start_index != 1 || entries[0].type != RAFT_CHANGE))
		pgraft_io_layer->untrusted("its files are damaged: the snapshot that its log goes on from is gone");
}

/* Checks the loaded state against the promise, then makes it the new promise. */
static void
trust(const struct raft_io *io, int rc, const PgraftPromise *loaded)
{
	char why[RAFT_ERRMSG_BUF_SIZE + 64];

	expect_undamaged(rc, io);
	if (rc != 0)
		return;
	if (pgraft_io_layer->promises.open &&
		!pgraft_promise_is_kept(&pgraft_io_layer->promises.kept, loaded, why, sizeof why))
		pgraft_io_layer->untrusted(why);
	pgraft_io_layer->stored_term = loaded->term;
	pgraft_io_layer->stored_vote = loaded->vote;
	pgraft_io_layer->log_end = loaded->last;
	promise(*loaded);
}

/*
 * libraft makes a sole voter the leader without starting a new term. After a restart, two promotions would then share
 * one term, so we start a new term here. A joining server must not lead, even if its old log makes it the sole voter.
 */
static int
load(struct raft_io *io, raft_term *term, raft_id *voted_for, struct raft_snapshot **snapshot, raft_index *start_index,
	 struct raft_entry *entries[], size_t *n_entries)
{
	int rc = pgraft_io_layer->original.load(io, term, voted_for, snapshot, start_index, entries, n_entries);

	if (rc == 0)
	{
		expect_beginning(*snapshot, *start_index, *entries, *n_entries);
		pgraft_io_layer->loaded_start = *start_index;
	}
	trust(io, rc,
		  &(PgraftPromise){.term = *term, .vote = *voted_for, .last = rc == 0 ? *start_index + *n_entries - 1 : 0});
	if (rc == 0 && pgraft_io_layer->joining && *term == 0)
		return begin_to_join(io, term);
	if (rc != 0 || !is_only_voter(*snapshot, *entries, *n_entries))
		return rc;
	if (pgraft_io_layer->joining)
		pgraft_io_layer->stuck_joining();
	*term = (*term > pgraft_io_layer->min_term ? *term : pgraft_io_layer->min_term) + 1;
	*voted_for = 0;
	pgraft_io_layer->counters.elections++;
	return set_term(io, *term);
}

void
pgraft_io_wrap_storage(struct raft_io *io)
{
	io->init = io_init;
	io->load = load;
	io->set_term = set_term;
	io->set_vote = set_vote;
	io->append = io_append;
	io->truncate = truncate_log;
	io->snapshot_put = snapshot_put;
	io->snapshot_get = snapshot_get;
}
