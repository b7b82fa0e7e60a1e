/*
 * http_request.c
 *	  Fuzzes the HTTP port.  A request must parse the same however it is split, and must get a complete response.
 */
#include "fuzz/fuzz.h"

#include "core/health.h"

static const char *const roles[] = {"waiting", "standby", "promoting", "primary", "rejoining"};

/* Derives the server's state from the input, so that a run is reproducible. */
static void
make_health(PgraftHealth *health, PgraftState *state, FuzzInput *in)
{
	const uint8_t flags = take_u8(in);

	pgraft_state_init(state);
	*health = (PgraftHealth){
		.name = "replica1", .node_id = 2, .state = state, .n_members = flags % 4, .primary_id = flags & 1};
	health->server = (PgraftServerFacts){.present = flags & 2,
										 .running = flags & 4,
										 .in_recovery = flags & 8,
										 .writable = (flags & 0x1e) == 6,
										 .role = (PgraftServerRole) (take_u8(in) % PGRAFT_N_ROLES),
										 .extension_version = "1"};
	HOLDS(strcmp(pgraft_server_role_name(health->server.role), roles[health->server.role]) == 0);
	for (int i = 0; i < health->n_members; i++)
		health->members[i] =
			(PgraftHealthMember){.node_id = i + 1, .voter = flags & 16, .lag_bytes = flags & 32 ? -1 : flags};
	health->primary_lsn = take_u16(in);
	health->server.replayed_lsn = take_u16(in);
}

static bool
is_known(int status)
{
	return status == 200 || status == 400 || status == 404 || status == 405 || status == 503;
}

static void
check_response(const PgraftHealth *health, const PgraftHttpRequest *request)
{
	static char bytes[48 * 1024];
	static char head_bytes[512];
	PgraftText body;
	PgraftText head;
	PgraftHttpResponse response;

	pgraft_text_begin(&body, bytes, sizeof bytes);
	pgraft_text_begin(&head, head_bytes, sizeof head_bytes);
	response = pgraft_health_respond(health, request, &body);
	HOLDS(is_known(response.status) && !body.failed && strlen(bytes) == body.used);
	HOLDS((response.type == NULL) == (body.used == 0));
	if (response.status == 200 && pgraft_span_is(request->path, "/primary"))
		HOLDS(health->server.writable);
	pgraft_http_write_head(&head, response.status, response.type, (int64_t) body.used, request->keep_alive);
	HOLDS(!head.failed);
}

static void
check_request(const char *bytes, size_t size, const PgraftHttpRequest *request)
{
	HOLDS(request->size > 0 && request->size <= size);
	HOLDS(request->path.size > 0 && request->path.at[0] == '/');
	HOLDS(request->path.at >= bytes && request->path.at + request->path.size <= bytes + request->size);
	HOLDS(request->query.at >= bytes && request->query.at + request->query.size <= bytes + request->size);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static PgraftState state;
	static PgraftHealth health;
	FuzzInput in = {.data = data, .size = size};
	PgraftHttpRequest whole;
	PgraftHttpRequest pieces;
	PgraftHttpResult result;
	PgraftHttpResult first;
	size_t cut;
	char *bytes;

	make_health(&health, &state, &in);
	cut = take_u16(&in);
	bytes = as_text(in);
	cut = in.size == 0 ? 0 : cut % in.size;
	result = pgraft_http_read(bytes, in.size, 0, &whole);
	first = pgraft_http_read(bytes, cut, 0, &pieces);
	if (first == PGRAFT_HTTP_INCOMPLETE)
		first = pgraft_http_read(bytes, in.size, cut, &pieces);
	HOLDS(first == result);
	if (result == PGRAFT_HTTP_COMPLETE)
	{
		check_request(bytes, in.size, &whole);
		HOLDS(pieces.size == whole.size && pieces.method == whole.method && pieces.keep_alive == whole.keep_alive);
		check_response(&health, &whole);
	}
	free(bytes);
	return 0;
}
