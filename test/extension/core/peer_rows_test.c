/*
 * peer_rows_test.c
 *	  The message with rows of the picture, and how servers of different versions agree on message types.
 */
#include "core/peer_message.h"

#include "peer_frame.h"

/* Offsets in the payload. */
#define SENT_AT	  18
#define N_ROWS	  26
#define FIRST_ROW 27

static PgraftPeerMessage
rows(int n)
{
	PgraftPeerMessage message;

	memset(&message, 0, sizeof message);
	message.type = PGRAFT_PEER_ROWS;
	message.u.rows.n = n;
	for (int i = 0; i < n; i++)
	{
		PgraftRelayedRow *relayed = &message.u.rows.rows[i];

		relayed->node_id = i + 1;
		relayed->serial = UINT64_MAX - (uint64_t) i;
		relayed->age_ms = 1000u * (uint32_t) i;
		relayed->row = (PgraftReachRow){.known = true, .hung = i & 1, .voter_only = i & 2};
		relayed->row.reaches[PGRAFT_PORT_RAFT][i + 1] = PGRAFT_REACH_YES;
		relayed->row.reaches[PGRAFT_PORT_POSTGRES][PGRAFT_MAX_NODES - i] = PGRAFT_REACH_NO;
	}
	return message;
}

TEST(rows_arrive_as_they_were_sent)
{
	for (int n = 0; n <= PGRAFT_MAX_NODES; n++)
	{
		const PgraftPeerMessage sent = rows(n);
		PgraftPeerMessage received;
		const size_t size = encode(&sent);

		CHECK(size > 0 && decode(size, &received));
		CHECK_BYTES(&received.u.rows, &sent.u.rows, sizeof sent.u.rows);
		for (size_t cut = 0; cut < size; cut++)
			CHECK(!decode(cut, &received));
	}
}

TEST(a_value_that_no_server_would_send_is_refused)
{
	static const uint8_t changes[][2] = {
		{N_ROWS, PGRAFT_MAX_NODES + 1},
		{FIRST_ROW, 0},
		{FIRST_ROW, PGRAFT_MAX_NODES + 1},
		{FIRST_ROW + 13, 4},
		{FIRST_ROW + 14, 3},
		{FIRST_ROW + 31, 3},
	};
	const PgraftPeerMessage sent = rows(PGRAFT_MAX_NODES);
	PgraftPeerMessage received;

	for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++)
	{
		const size_t size = encode(&sent);

		payload[changes[i][0]] = changes[i][1];
		CHECK(!decode(size, &received));
	}
}

TEST(an_announcement_changes_only_a_field_that_released_versions_ignore)
{
	PgraftPeerMessage present = {.type = PGRAFT_PEER_PRESENT};
	PgraftPeerMessage received;
	uint8_t released[PGRAFT_PEER_MESSAGE_SIZE];
	const size_t size = encode(&present);

	memcpy(released, payload, size);
	CHECK(decode(size, &received));
	CHECK(pgraft_peer_reads(received.last_type, PGRAFT_PEER_OUTCOME));
	CHECK(!pgraft_peer_reads(received.last_type, PGRAFT_PEER_ROWS));

	present.last_type = PGRAFT_PEER_ROWS;
	CHECK_INT(encode(&present), size);
	released[SENT_AT] = PGRAFT_PEER_ROWS;
	CHECK_BYTES(payload, released, size);
	CHECK(decode(size, &received));
	CHECK(pgraft_peer_reads(received.last_type, PGRAFT_PEER_ROWS));
}

TEST(only_a_type_of_a_later_version_is_skipped)
{
	const PgraftPeerMessage sent = rows(1);
	const size_t size = encode(&sent);

	CHECK(!pgraft_peer_message_is_later(payload, size));
	payload[1] = 0;
	CHECK(!pgraft_peer_message_is_later(payload, size));
	payload[1] = PGRAFT_PEER_LAST_TYPE + 1;
	CHECK(pgraft_peer_message_is_later(payload, size));
	CHECK(!pgraft_peer_message_is_later(payload, 1));
	payload[0]++;
	CHECK(!pgraft_peer_message_is_later(payload, size));
}
