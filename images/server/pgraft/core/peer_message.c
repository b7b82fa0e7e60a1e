/*
 * peer_message.c
 *	  See peer_message.h.
 *
 * message	u8 version, u8 type, u64 term, u64 seq, i64 sent_at_ms, then
 *	 HEARTBEAT	u64 promotion_term, u64 flush_lsn, u64 oldest_lsn, u8 rejoin_node, u64 commit_index,
 *			u8 n_progress, n_progress times (u8 node_id, u64 match_index, i64 heard_ms, i64 lag_bytes)
 *	 ACK	u64 term of the report; unless that is 0: u64 end_lsn, u8 flags, u8 n_entries,
 *			n_entries times a promotion (bytes.h), and with FLAG_SLOTS u32 slots
 *	 ABSENT	nothing
 *	 ROOM	i64 spare, u64 received, u64 replayed
 *	 and the others as in peer_membership.c, peer_rows.c and peer_past.c
 *
 * PRESENT has last_type in the place of sent_at_ms.  Every version accepts any such value there, and the first ignore it.
 * In the same way, ROOM has the size of the reserve there.
 */
#include "core/peer_message.h"

#include <string.h>

#include "core/bytes.h"
#include "core/peer_parts.h"

#define MESSAGE_VERSION 2

#define FLAG_INCOMPLETE	  1
#define FLAG_WANTS_REJOIN 2
#define FLAG_LOW_ON_DISK  4
#define FLAG_SLOTS		  8
#define ALL_FLAGS		  15

static bool
report_in_range(const PgraftReport *report)
{
	return report->n_entries >= 0 && report->n_entries <= PGRAFT_REPORT_ENTRIES;
}

static bool
heartbeat_in_range(const PgraftHeartbeat *heartbeat, uint64_t term)
{
	if (heartbeat->promotion_term > term || heartbeat->rejoin_node < 0 || heartbeat->rejoin_node > PGRAFT_MAX_NODES ||
		heartbeat->n_progress < 0 || heartbeat->n_progress > PGRAFT_MAX_NODES)
		return false;
	for (int i = 0; i < heartbeat->n_progress; i++)
	{
		const PgraftProgress *progress = &heartbeat->progress[i];

		if (progress->node_id < 1 || progress->node_id > PGRAFT_MAX_NODES || progress->heard_ms < -1 ||
			progress->lag_bytes < -1)
			return false;
	}
	return true;
}

static bool
in_range(const PgraftPeerMessage *message)
{
	if (message->sent_at_ms < 0 || message->last_type > INT64_MAX)
		return false;
	switch (message->type)
	{
		case PGRAFT_PEER_HEARTBEAT:
			return message->term > 0 && message->sent_at_ms > 0 &&
				   heartbeat_in_range(&message->u.heartbeat, message->term);
		case PGRAFT_PEER_ACK:
			return message->term > 0 && message->seq == 0 && report_in_range(&message->u.report);
		case PGRAFT_PEER_PRESENT:
		case PGRAFT_PEER_INVITE:
		case PGRAFT_PEER_REMOVED:
		case PGRAFT_PEER_REQUEST:
		case PGRAFT_PEER_OUTCOME:
			return pgraft_peer_membership_in_range(message);
		case PGRAFT_PEER_ROWS:
			return message->seq == 0 && pgraft_peer_rows_in_range(&message->u.rows);
		case PGRAFT_PEER_MARK:
		case PGRAFT_PEER_RECALL:
		case PGRAFT_PEER_LINEAGE:
			return message->seq == 0 && pgraft_peer_past_in_range(message);
		case PGRAFT_PEER_ABSENT:
			return message->term > 0 && message->seq == 0;
		case PGRAFT_PEER_ROOM:
			return message->seq == 0 && message->u.room.reserve >= 0;
	}
	return false;
}

static bool
is_of_the_past(PgraftPeerMessageType type)
{
	return type >= PGRAFT_PEER_MARK && type <= PGRAFT_PEER_LINEAGE;
}

static uint8_t
flags_of(const PgraftReport *report)
{
	return (uint8_t) ((report->incomplete ? FLAG_INCOMPLETE : 0) | (report->wants_rejoin ? FLAG_WANTS_REJOIN : 0) |
					  (report->low_on_disk ? FLAG_LOW_ON_DISK : 0) | (report->slots != 0 ? FLAG_SLOTS : 0));
}

static void
put_report(ByteWriter *w, const PgraftReport *report)
{
	put_u64(w, report->term);
	if (report->term == 0)
		return;
	put_u64(w, report->end_lsn);
	put_u8(w, flags_of(report));
	put_u8(w, (uint8_t) report->n_entries);
	for (int i = 0; i < report->n_entries; i++)
		pgraft_put_promotion(w, &report->entries[i]);
	if (report->slots != 0)
		put_u32(w, report->slots);
}

static void
put_heartbeat(ByteWriter *w, const PgraftHeartbeat *heartbeat)
{
	put_u64(w, heartbeat->promotion_term);
	put_u64(w, heartbeat->flush_lsn);
	put_u64(w, heartbeat->oldest_lsn);
	put_u8(w, (uint8_t) heartbeat->rejoin_node);
	put_u64(w, heartbeat->commit_index);
	put_u8(w, (uint8_t) heartbeat->n_progress);
	for (int i = 0; i < heartbeat->n_progress; i++)
	{
		put_u8(w, (uint8_t) heartbeat->progress[i].node_id);
		put_u64(w, heartbeat->progress[i].match_index);
		put_u64(w, (uint64_t) heartbeat->progress[i].heard_ms);
		put_u64(w, (uint64_t) heartbeat->progress[i].lag_bytes);
	}
}

static void
put_room(ByteWriter *w, const PgraftRoom *room)
{
	put_u64(w, (uint64_t) room->spare);
	put_u64(w, room->received);
	put_u64(w, room->replayed);
}

size_t
pgraft_peer_message_encode(const PgraftPeerMessage *message, uint8_t *buf, size_t size)
{
	ByteWriter header = {.buf = buf, .size = size};
	ByteWriter w = {.buf = buf, .size = size};

	if (!in_range(message))
		return 0;
	put_u32(&w, 0);
	put_u8(&w, MESSAGE_VERSION);
	put_u8(&w, (uint8_t) message->type);
	put_u64(&w, message->term);
	put_u64(&w, message->seq);
	if (message->type == PGRAFT_PEER_ROOM)
		put_u64(&w, (uint64_t) message->u.room.reserve);
	else
		put_u64(&w, message->type == PGRAFT_PEER_PRESENT ? message->last_type : (uint64_t) message->sent_at_ms);
	if (message->type == PGRAFT_PEER_HEARTBEAT)
		put_heartbeat(&w, &message->u.heartbeat);
	else if (message->type == PGRAFT_PEER_ACK)
		put_report(&w, &message->u.report);
	else if (message->type == PGRAFT_PEER_ROWS)
		pgraft_put_peer_rows(&w, &message->u.rows);
	else if (message->type == PGRAFT_PEER_ROOM)
		put_room(&w, &message->u.room);
	else if (is_of_the_past(message->type))
		pgraft_put_peer_past(&w, message);
	else if (message->type != PGRAFT_PEER_ABSENT)
		pgraft_put_peer_membership(&w, message);
	if (w.failed)
		return 0;
	put_u32(&header, (uint32_t) (w.pos - PGRAFT_PEER_HEADER_SIZE));
	return w.pos;
}

static void
get_report(ByteReader *r, PgraftReport *report)
{
	uint8_t flags;

	report->term = get_u64(r);
	if (report->term == 0)
		return;
	report->end_lsn = get_u64(r);
	flags = get_u8(r);
	report->incomplete = (flags & FLAG_INCOMPLETE) != 0;
	report->wants_rejoin = (flags & FLAG_WANTS_REJOIN) != 0;
	report->low_on_disk = (flags & FLAG_LOW_ON_DISK) != 0;
	report->n_entries = get_u8(r);
	if (flags > ALL_FLAGS || !report_in_range(report))
	{
		r->failed = true;
		return;
	}
	for (int i = 0; i < report->n_entries; i++)
		pgraft_get_promotion(r, &report->entries[i]);
	if ((flags & FLAG_SLOTS) == 0)
		return;
	report->slots = get_u32(r);
	if (report->slots == 0)
		r->failed = true;
}

static void
get_heartbeat(ByteReader *r, uint64_t term, PgraftHeartbeat *heartbeat)
{
	heartbeat->term = term;
	heartbeat->promotion_term = get_u64(r);
	heartbeat->flush_lsn = get_u64(r);
	heartbeat->oldest_lsn = get_u64(r);
	heartbeat->rejoin_node = get_u8(r);
	heartbeat->commit_index = get_u64(r);
	heartbeat->n_progress = get_u8(r);
	if (heartbeat->n_progress > PGRAFT_MAX_NODES)
	{
		r->failed = true;
		return;
	}
	for (int i = 0; i < heartbeat->n_progress; i++)
	{
		heartbeat->progress[i].node_id = get_u8(r);
		heartbeat->progress[i].match_index = get_u64(r);
		heartbeat->progress[i].heard_ms = (int64_t) get_u64(r);
		heartbeat->progress[i].lag_bytes = (int64_t) get_u64(r);
	}
}

static void
get_room(ByteReader *r, PgraftRoom *room)
{
	room->spare = (int64_t) get_u64(r);
	room->received = get_u64(r);
	room->replayed = get_u64(r);
}

bool
pgraft_peer_message_decode(const uint8_t *buf, size_t size, PgraftPeerMessage *message, const char **why)
{
	ByteReader r = {.buf = buf, .size = size};
	uint8_t version = get_u8(&r);
	uint8_t type = get_u8(&r);

	memset(message, 0, sizeof(*message));
	if (r.failed)
		return decode_error(why, "the message is cut off");
	if (version != MESSAGE_VERSION)
		return decode_error(why, "the message has an unknown version");
	if (type < PGRAFT_PEER_HEARTBEAT || type > PGRAFT_PEER_LAST_TYPE)
		return decode_error(why, "the message has an unknown type");
	message->type = (PgraftPeerMessageType) type;
	message->term = get_u64(&r);
	message->seq = get_u64(&r);
	if (message->type == PGRAFT_PEER_PRESENT)
		message->last_type = get_u64(&r);
	else if (message->type == PGRAFT_PEER_ROOM)
		message->u.room.reserve = (int64_t) get_u64(&r);
	else
		message->sent_at_ms = (int64_t) get_u64(&r);
	if (message->type == PGRAFT_PEER_HEARTBEAT)
		get_heartbeat(&r, message->term, &message->u.heartbeat);
	else if (message->type == PGRAFT_PEER_ACK)
		get_report(&r, &message->u.report);
	else if (message->type == PGRAFT_PEER_ROWS)
		pgraft_get_peer_rows(&r, &message->u.rows);
	else if (message->type == PGRAFT_PEER_ROOM)
		get_room(&r, &message->u.room);
	else if (is_of_the_past(message->type))
		pgraft_get_peer_past(&r, message);
	else if (message->type != PGRAFT_PEER_ABSENT)
		pgraft_get_peer_membership(&r, message);
	if (r.failed)
		return decode_error(why, "the message is cut off or a value in it does not fit");
	if (r.pos != r.size)
		return decode_error(why, "the message has trailing bytes");
	if (!in_range(message))
		return decode_error(why, "a value in the message is out of range");
	return true;
}

bool
pgraft_peer_message_is_later(const uint8_t *buf, size_t size)
{
	return size >= 2 && buf[0] == MESSAGE_VERSION && buf[1] > PGRAFT_PEER_LAST_TYPE;
}

bool
pgraft_peer_reads(uint64_t last_type, PgraftPeerMessageType type)
{
	return type <= PGRAFT_PEER_OUTCOME || type <= last_type;
}

PgraftFrame
pgraft_peer_frame(const uint8_t *buf, size_t size, size_t *message_size)
{
	ByteReader r = {.buf = buf, .size = size};
	uint32_t length = get_u32(&r);

	*message_size = 0;
	if (r.failed)
		return PGRAFT_FRAME_PARTIAL;
	if (length == 0 || length > PGRAFT_PEER_MESSAGE_SIZE)
		return PGRAFT_FRAME_INVALID;
	if (size - PGRAFT_PEER_HEADER_SIZE < length)
		return PGRAFT_FRAME_PARTIAL;
	*message_size = length;
	return PGRAFT_FRAME_COMPLETE;
}

static bool
entries_equal(const PgraftPromotion *a, const PgraftPromotion *b)
{
	return a->term == b->term && a->node_id == b->node_id && a->timeline == b->timeline && a->parent == b->parent &&
		   a->fork_lsn == b->fork_lsn;
}

bool
pgraft_report_equal(const PgraftReport *a, const PgraftReport *b)
{
	if (a->term != b->term || a->end_lsn != b->end_lsn || a->incomplete != b->incomplete ||
		a->wants_rejoin != b->wants_rejoin || a->low_on_disk != b->low_on_disk || a->slots != b->slots ||
		a->n_entries != b->n_entries)
		return false;
	for (int i = 0; i < a->n_entries; i++)
		if (!entries_equal(&a->entries[i], &b->entries[i]))
			return false;
	return true;
}
