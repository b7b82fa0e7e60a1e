/*
 * connection.c
 *	  Fuzzes the Raft port: the greeting, and then either kind of stream.  An unauthenticated client must get no further
 *	  than the greeting and leak nothing, however its bytes are split.
 *
 * Input: a byte of flags, a byte for the chunk size, and the bytes to send.
 */
#include "fuzz/support/weak_mac.h"
#include "fuzz/support/wire.h"

#include "net/peers/peers.h"
#include "net/transport/raft_message.h"
#include "net/transport/transport_private.h"

#define FLAG_KEY		 1 /* the peer has the key: a valid proof is substituted */
#define FLAG_NO_LIBRAFT	 2 /* not started yet */
#define FLAG_STAYS_OPEN	 4 /* closed by this end, with the transport */
#define FLAG_COMES_TWICE 8 /* repeat on a second connection while the first is open */

PgraftPeers pgraft_peers; /* peers.c, which dials, is not linked in */

static PgraftTransport *transport;
static uint64_t refusals;
static uint64_t silent;
static uint64_t errors;
static int n_met;
static int n_messages;
static bool closed;

static void
log_line(const char *message)
{
	HOLDS(strlen(message) < 256);
}

static void
met(const PgraftIdentity *peer)
{
	HOLDS(peer->node_id > 0 && peer->node_id != fuzz_self.node_id);
	n_met++;
}

static void
peer_came(int32_t node_id, uv_stream_t *stream)
{
	HOLDS(n_met > 0);
	pgraft_peers_accept(node_id, stream);
}

static void
raft_message(struct raft_message *message)
{
	HOLDS(n_met > 0 && message->server_id >= 1 && message->server_id <= PGRAFT_MAX_NODES);
	n_messages++;
	pgraft_raft_message_drop(message);
}

static void
peer_message(int32_t from, const PgraftPeerMessage *message)
{
	HOLDS(n_met > 0 && from >= 1 && from <= PGRAFT_MAX_NODES);
	HOLDS(message->type >= PGRAFT_PEER_HEARTBEAT && message->type <= PGRAFT_PEER_LAST_TYPE);
	n_messages++;
}

static void
disconnected(int32_t node_id)
{
}

static void
transport_closed(struct raft_uv_transport *rt)
{
	HOLDS(!closed);
	closed = true;
}

static void
begin(bool libraft)
{
	PgraftTransportConfig config = {
		.self = fuzz_self,
		.keys = {.n = 1, .key = {{.size = sizeof fuzz_key}}},
		.crypto = &weak_crypto,
		.log = log_line,
		.peer_authenticated = met,
		.peer_stream = peer_came,
		.raft_message = raft_message,
		.refusals = &refusals,
		.silent = &silent,
	};

	memcpy(config.keys.key[0].bytes, fuzz_key, sizeof fuzz_key);
	n_met = n_messages = 0;
	refusals = errors = 0;
	closed = false;
	memset(&pgraft_peers, 0, sizeof pgraft_peers);
	pgraft_peers.config = (PgraftPeersConfig){.message = peer_message, .disconnected = disconnected, .log = log_line};
	pgraft_peers.config.errors = &errors;
	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
		pgraft_peers.from[id] = (PgraftIncoming){.node_id = id};
	transport = pgraft_transport_new(NULL, &config);
	HOLDS(transport != NULL);
	if (libraft)
		HOLDS(pgraft_transport_raft(transport)->listen(pgraft_transport_raft(transport), NULL) == 0);
}

/* Sends while the stream has a reader, which may change in between. */
static void
pour(uv_stream_t *stream, FuzzInput *from, size_t piece)
{
	while (wire_send(stream, from, piece))
		wire_tick();
}

/* Makes the proof valid if the peer has the key, and invalid otherwise. */
static void
fix_up_proof(const uint8_t *hello, const Wire *wire, bool has_key, uint8_t *proof)
{
	uint8_t right[PGRAFT_PROOF_SIZE];

	HOLDS(wire->n_written == PGRAFT_CHALLENGE_SIZE);
	weak_proof(hello, wire->written, right);
	if (has_key)
		memcpy(proof, right, sizeof right);
	else if (memcmp(proof, right, sizeof right) == 0)
		proof[0] ^= 1;
}

static uv_stream_t *
connect_and_send(FuzzInput in, size_t piece, bool has_key)
{
	static uv_stream_t listener;
	uint8_t proof_bytes[PGRAFT_PROOF_SIZE] = {0};
	FuzzInput hello = take_part(&in, PGRAFT_HELLO_SIZE);
	FuzzInput hello_left = hello;
	FuzzInput proof = take_part(&in, sizeof proof_bytes);
	uv_stream_t *stream;

	listener.data = transport;
	pgraft_accept(&listener, 0);
	stream = wire_accepted();
	pour(stream, &hello_left, piece);
	if (proof.size == sizeof proof_bytes)
		memcpy(proof_bytes, proof.data, sizeof proof_bytes);
	if (wire_of(stream) != NULL && wire_of(stream)->n_written > 0)
		fix_up_proof(hello.data, wire_of(stream), has_key, proof_bytes);
	proof = (FuzzInput){.data = proof_bytes, .size = proof.size};
	pour(stream, &proof, piece);
	pour(stream, &in, piece);
	return stream;
}

static void
end(uv_stream_t *streams[2], bool by_this_end)
{
	struct raft_uv_transport *rt = pgraft_transport_raft(transport);

	for (int i = 0; i < 2 && !by_this_end; i++)
		wire_end(streams[i]);
	wire_tick();
	rt->close(rt, transport_closed);
	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
		if (pgraft_peers.from[id].stream != NULL)
			pgraft_stream_close(&pgraft_peers.from[id].stream);
	wire_tick();
	HOLDS(closed && wire_all_closed());
	free(transport);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	FuzzInput in = {.data = data, .size = size};
	uint8_t flags = take_u8(&in);
	size_t piece = (size_t) take_u8(&in) * 8 + 1;
	bool has_key = (flags & FLAG_KEY) != 0;
	uv_stream_t *streams[2] = {NULL, NULL};

	begin((flags & FLAG_NO_LIBRAFT) == 0);
	streams[0] = connect_and_send(in, piece, has_key);
	if ((flags & FLAG_COMES_TWICE) != 0)
		streams[1] = connect_and_send(in, piece, has_key);
	end(streams, (flags & FLAG_STAYS_OPEN) != 0);
	HOLDS(has_key || (n_met == 0 && n_messages == 0));
	return 0;
}
