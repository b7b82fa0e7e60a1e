/*
 * log.c
 *	  See log.h.
 */
#include "net/raft/log.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/bytes.h"
#include "net/clock.h"
#include "net/config.h"
#include "net/files.h"
#include "net/raft/raft_node.h"
#include "net/transport/raft_message.h"

typedef struct Proposal
{
	struct raft_apply apply;
	PgraftProposalDone done;
	uint64_t ticket;
} Proposal;

static PgraftState state;
static bool state_changed; /* since it was last published */
static struct raft_fsm fsm;
static bool established;
static char established_path[sizeof pgraft_config->data_dir + 16];

const PgraftState *
pgraft_log_state(void)
{
	return &state;
}

bool
pgraft_log_is_established(void)
{
	return established;
}

void
pgraft_log_publish(void)
{
	if (!state_changed)
		return;
	state_changed = false;
	pgraft_config->hooks.publish_state(&state);
}

/* The state is published first, so that the caller finds the effect of its entry there. */
static void
log_settle(PgraftProposalDone done, uint64_t ticket, bool committed)
{
	pgraft_log_publish();
	if (done != NULL)
		done(ticket, committed);
}

static void
log_applied(struct raft_apply *apply, int status, void *result)
{
	Proposal *proposal = apply->data;

	log_settle(proposal->done, proposal->ticket, status == 0);
	free(proposal);
}

/*
 * libraft needs multiples of 8 bytes, but the codecs need exact lengths. So a payload is framed by its length (32 bits,
 * little-endian) and zero padding.
 */
#define FRAME_HEADER 4

static bool
make_frame(const uint8_t *payload, size_t size, struct raft_buffer *frame)
{
	ByteWriter w = {.size = pgraft_raft_padded(FRAME_HEADER + size)};

	w.buf = raft_calloc(1, w.size);
	if (w.buf == NULL)
		return false;
	put_u32(&w, (uint32_t) size);
	put_bytes(&w, payload, size);
	*frame = (struct raft_buffer){.base = w.buf, .len = w.size};
	return true;
}

/* The payload inside a frame and its size; 0 if the length does not fit the frame. */
static size_t
open_frame(const struct raft_buffer *frame, const uint8_t **payload)
{
	ByteReader r = {.buf = frame->base, .size = frame->len};
	size_t size = get_u32(&r);

	if (r.failed || size > r.size - r.pos)
		return 0;
	*payload = r.buf + r.pos;
	return size;
}

static int
log_submit(const PgraftEntry *entry, PgraftProposalDone done, uint64_t ticket)
{
	static uint8_t encoded[PGRAFT_ENTRY_MAX_SIZE];
	size_t size = pgraft_entry_encode(entry, encoded, sizeof encoded);
	struct raft_buffer frame;
	Proposal *proposal;
	int rc;

	if (size == 0)
		return RAFT_INVALID;
	proposal = calloc(1, sizeof *proposal);
	if (proposal == NULL || !make_frame(encoded, size, &frame))
	{
		free(proposal);
		return RAFT_NOMEM;
	}
	proposal->apply.data = proposal;
	proposal->done = done;
	proposal->ticket = ticket;
	rc = raft_apply(pgraft_raft(), &proposal->apply, &frame, 1, log_applied);
	if (rc != 0)
	{
		raft_free(frame.base);
		free(proposal);
	}
	return rc;
}

static bool
names_a_node(PgraftEntryType type)
{
	return type == PGRAFT_ENTRY_MEMBER || type == PGRAFT_ENTRY_REMOVED || type == PGRAFT_ENTRY_TRANSFER ||
		   type == PGRAFT_ENTRY_EVENT;
}

static bool
entry_has_term(PgraftEntryType type)
{
	return type == PGRAFT_ENTRY_INTENT || type == PGRAFT_ENTRY_RECORD || type == PGRAFT_ENTRY_EVENT;
}

void
pgraft_log_propose(PgraftEntry *entry, PgraftProposalDone done, uint64_t ticket)
{
	if (entry->type != PGRAFT_ENTRY_EVENT)
		entry->at_ms = pgraft_wall_ms();
	if (!entry_has_term(entry->type))
		entry->term = pgraft_raft_term();
	if (!names_a_node(entry->type))
		entry->node_id = pgraft_config->self.node_id;
	if (!pgraft_raft_leads() || log_submit(entry, done, ticket) != 0)
		log_settle(done, ticket, false);
}

static void
note_establishment(void)
{
	char message[256];
	int rc;

	if (established || pgraft_state_last_record(&state) == NULL)
		return;
	rc = pgraft_write_durably(established_path, "yes\n", 4);
	if (rc != 0)
	{
		snprintf(message, sizeof message, "could not write \"%.180s\": %s", established_path, strerror(rc));
		pgraft_config->hooks.fatal(message);
	}
	established = true;
}

static int
apply_entry(struct raft_fsm *unused, const struct raft_buffer *buf, void **result)
{
	static PgraftEntry entry;
	const char *why = NULL;
	char message[160];
	const uint8_t *payload = NULL;
	size_t size = open_frame(buf, &payload);

	*result = NULL;
	if (!pgraft_entry_decode(payload, size, &entry, &why))
	{
		snprintf(message, sizeof message, "committed log entry cannot be read: %s", why);
		pgraft_config->hooks.fatal(message);
	}
	if (!pgraft_state_apply(&state, &entry))
	{
		pgraft_raft_counters()->errors++;
		pgraft_logf("a committed log entry does not fit the state and changes nothing");
	}
	pgraft_raft_counters()->entries_applied++;
	note_establishment();
	state_changed = true;
	return 0;
}

static int
encode_snapshot(struct raft_buffer *bufs[], unsigned *n_bufs)
{
	size_t max = pgraft_snapshot_max_size();
	uint8_t *encoded = malloc(max);
	struct raft_buffer *frame = raft_malloc(sizeof *frame);
	size_t size = encoded == NULL ? 0 : pgraft_snapshot_encode(&state, encoded, max);
	bool made = size > 0 && frame != NULL && make_frame(encoded, size, frame);

	free(encoded);
	if (!made)
	{
		raft_free(frame);
		return RAFT_NOMEM;
	}
	*bufs = frame;
	*n_bufs = 1;
	pgraft_raft_counters()->snapshots++;
	return 0;
}

/* While a configuration is pending, libraft may store the former members (snapshot_members.h).  It asks again. */
static int
take_snapshot(struct raft_fsm *unused, struct raft_buffer *bufs[], unsigned *n_bufs)
{
	if (pgraft_raft_configuration_pending())
		return RAFT_BUSY;
	raft_set_snapshot_threshold(pgraft_raft(), pgraft_config->snapshot_threshold);
	return encode_snapshot(bufs, n_bufs);
}

/* Restores this server's own snapshot at startup, or the leader's later. */
static int
restore_snapshot(struct raft_fsm *unused, struct raft_buffer *buf)
{
	const char *why = NULL;
	char message[160];

	const uint8_t *payload = NULL;
	size_t size = open_frame(buf, &payload);

	if (!pgraft_snapshot_decode(payload, size, &state, &why))
	{
		snprintf(message, sizeof message, "snapshot cannot be read: %s", why);
		if (!pgraft_raft_running())
			pgraft_raft_layer()->untrusted(message);
		pgraft_config->hooks.fatal(message);
	}
	raft_free(buf->base);
	note_establishment();
	state_changed = true;
	return 0;
}

struct raft_fsm *
pgraft_log_init(void)
{
	snprintf(established_path, sizeof established_path, "%s/established", pgraft_config->data_dir);
	pgraft_state_init(&state);
	fsm = (struct raft_fsm){.version = 1, .apply = apply_entry, .snapshot = take_snapshot, .restore = restore_snapshot};
	return &fsm;
}

void
pgraft_log_start(void)
{
	established = pgraft_file_exists(established_path);
}

void
pgraft_log_forget_group(void)
{
	pgraft_expect("forget the former Raft group", pgraft_remove_durably(established_path));
}
