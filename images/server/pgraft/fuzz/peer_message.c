/*
 * peer_message.c
 *	  Fuzzes a peer message.  The encoding is canonical, so an accepted message must encode to the same bytes.
 */
#include "fuzz/fuzz.h"

#include "core/peer_message.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	PgraftPeerMessage message;
	uint8_t frame[PGRAFT_PEER_FRAME_SIZE];
	const char *why = NULL;
	size_t message_size;
	size_t n;

	if (!pgraft_peer_message_decode(data, size, &message, &why))
	{
		HOLDS(why != NULL);
		return 0;
	}
	n = pgraft_peer_message_encode(&message, frame, sizeof frame);
	HOLDS(n == PGRAFT_PEER_HEADER_SIZE + size);
	HOLDS(pgraft_peer_frame(frame, n, &message_size) == PGRAFT_FRAME_COMPLETE && message_size == size);
	HOLDS(memcmp(frame + PGRAFT_PEER_HEADER_SIZE, data, size) == 0);
	if (message.type == PGRAFT_PEER_ACK)
		HOLDS(pgraft_report_equal(&message.u.report, &message.u.report));
	return 0;
}
