/*
 * relay_tls.c
 *	  Fuzzes a pool's connection with TLS through the whole relay.  The input plays PgBouncer, the server, and the network
 *	  between the relay and the server.
 *
 * Whatever it does, a server that the authority does not vouch for gets no login, each end gets only what the other
 * wrote, no text is readable on the way, and nothing leaks.  If it only delays and splits, everything arrives.
 *
 * Input: a byte of flags, then steps of two bytes: the action and a number.
 */
#define _GNU_SOURCE
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <sys/un.h>
#include <unistd.h>

#include <openssl/err.h>

#include "certificates.h"
#include "relay.h"

#define FLAGS_CERTIFICATE 3
#define FLAG_TLS_1_2	  4
#define FLAG_OTHER_OFFER  8 /* a bit of the server's first reply is changed, at the place that the next byte names */

#define MAX_WRITTEN (1024 * 1024)
#define MAX_TURNS	100000
#define TEXT		"a secret row "
#define SOCKET_PATH "/tmp/relay"
#define TRUSTED		"/tmp/trusted.pem"

static const char login[] = "\0\0\0\x1c\0\3\0\0user\0" TEXT "\0";
static const char offered[] = "R\0\0\0\x2a\0\0\0\x0aSCRAM-SHA-256-PLUS\0SCRAM-SHA-256\0";
static const char reduced[] = "R\0\0\0\x17\0\0\0\x0aSCRAM-SHA-256\0";

typedef enum Certificate
{
	VALID,
	EXPIRED,
	/* The relay has to reject these. */
	OTHER_NAME,
	OTHER_AUTHORITY,
	N_CERTIFICATES
} Certificate;

typedef enum Action
{
	PASS_SOME,
	PASS_ALL,
	SERVER_WRITES,
	CLIENT_WRITES,
	TOGGLE_CLIENT_READING,
	UPDATE_KEY,
	TRUST_AGAIN,
	/* These disturb the connection. */
	FLIP,
	INSERT,
	DROP,
	SERVER_SAYS_GOODBYE,
	SERVER_CLOSES,
	CLIENT_CLOSES,
	CUT,
	N_ACTIONS
} Action;

/* One direction: what its reader has to get, and how much of that it has got. */
typedef struct Flow
{
	char bytes[MAX_WRITTEN + 2 * 65536];
	size_t written;
	size_t received;
} Flow;

/* Of all inputs. */
static SSL_CTX *contexts[N_CERTIFICATES];
static int listener;
static Server *server;
static int idle_handles;
static char rows[sizeof((Flow *) NULL)->bytes]; /* what both ends write */

/* Of one input. */
static SSL *postgres;
static int client;
static int wire; /* the server's socket */
static bool client_reads;
static bool has_answered;
static bool has_trusted_again;
static char first_reply[sizeof offered];
static Flow up;
static Flow down;

/* What main.c has. */
bool serves_pool = true;

void
fail(const char *what, const char *why)
{
	fprintf(stderr, "%s: %s\n", what, why);
	abort();
}

void
expect_done(int status, const char *what)
{
	if (status != 0)
		fail(what, uv_strerror(status));
}

uint64_t
__wrap_uv_now(const uv_loop_t *unused)
{
	(void) unused;
	return 1;
}

static void
count_handle(uv_handle_t *unused, void *count)
{
	(void) unused;
	(*(int *) count)++;
}

static int
handles(void)
{
	int count = 0;

	uv_walk(uv_default_loop(), count_handle, &count);
	return count;
}

static void
set_up(void)
{
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof address;
	FILE *trusted = fopen(TRUSTED, "w");

	signal(SIGPIPE, SIG_IGN);
	for (size_t at = 0; at < sizeof rows; at++)
		rows[at] = at % 64 < strlen(TEXT) ? TEXT[at % 64] : (char) (at / 64);
	contexts[VALID] = new_server_context("IP:127.0.0.1", 100, trusted);
	contexts[EXPIRED] = new_server_context("IP:127.0.0.1", -1, trusted);
	contexts[OTHER_NAME] = new_server_context("IP:127.0.0.2,DNS:localhost", 100, trusted);
	contexts[OTHER_AUTHORITY] = new_server_context("IP:127.0.0.1", 100, NULL);
	HOLDS(fclose(trusted) == 0);
	listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
	HOLDS(setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) == 0);
	HOLDS(bind(listener, (struct sockaddr *) &address, size) == 0 && listen(listener, 16) == 0);
	HOLDS(getsockname(listener, (struct sockaddr *) &address, &size) == 0);
	servers_begin(ntohs(address.sin_port));
	connections_begin();
	listen_on_socket(SOCKET_PATH);
	tls_trust(TRUSTED);
	server = server_named("127.0.0.1");
	idle_handles = handles();
}

static void
expect_next(Flow *flow, const char *bytes, size_t size)
{
	HOLDS(size <= flow->written - flow->received && memcmp(bytes, flow->bytes + flow->received, size) == 0);
	flow->received += size;
}

static void
append(Flow *flow, const char *bytes, size_t size)
{
	memcpy(flow->bytes + flow->written, bytes, size);
	flow->written += size;
}

static void
answer_login(void)
{
	has_answered = true;
	if (memcmp(first_reply, offered, sizeof offered) == 0)
		append(&down, reduced, sizeof reduced);
	else
		append(&down, first_reply, sizeof first_reply);
	(void) SSL_write(postgres, first_reply, sizeof first_reply);
}

/* Lets the relay work, and both ends read.  What the server writes stays in its buffer until it is passed. */
static void
turn(void)
{
	static char bytes[READ_SIZE];
	ssize_t size;

	uv_run(uv_default_loop(), UV_RUN_NOWAIT);
	while (wire >= 0 && (size = recv(wire, bytes, sizeof bytes, MSG_DONTWAIT)) > 0)
	{
		HOLDS(memmem(bytes, (size_t) size, TEXT, strlen(TEXT)) == NULL);
		BIO_write(SSL_get_rbio(postgres), bytes, (int) size);
	}
	while ((size = SSL_read(postgres, bytes, sizeof bytes)) > 0)
		expect_next(&up, bytes, (size_t) size);
	if (!has_answered && up.received == sizeof login)
		answer_login();
	while (client >= 0 && client_reads && (size = recv(client, bytes, sizeof bytes, MSG_DONTWAIT)) > 0)
		expect_next(&down, bytes, (size_t) size);
}

/* Takes up to `most` bytes from the server's buffer; as many as the socket takes, unless they are to be dropped. */
static void
pass(size_t most, uint8_t flipped, bool drops)
{
	static char bytes[2 * READ_SIZE];
	char *pending;
	size_t size = (size_t) BIO_get_mem_data(SSL_get_wbio(postgres), &pending);
	ssize_t taken;

	size = size < most ? size : most;
	size = size < sizeof bytes ? size : sizeof bytes;
	if (size == 0 || wire < 0)
		return;
	memcpy(bytes, pending, size);
	bytes[0] ^= flipped;
	taken = drops ? (ssize_t) size : send(wire, bytes, size, MSG_DONTWAIT);
	if (taken > 0)
		BIO_read(SSL_get_wbio(postgres), bytes, (int) taken);
}

/* Neither end writes more before the first reply has arrived. */
static void
write_text(Flow *flow, size_t size)
{
	char *text = flow->bytes + flow->written;
	ssize_t done;

	if (down.received == 0 || flow->written > MAX_WRITTEN)
		return;
	memcpy(text, rows + flow->written, size);
	done = flow == &up ? send(client, text, size, MSG_DONTWAIT) : SSL_write(postgres, text, (int) size);
	flow->written += done > 0 ? (size_t) done : 0;
}

/* A reset leaves no port in TIME_WAIT, of which a long run would have too many. */
static void
close_socket(int *descriptor, bool resets)
{
	if (*descriptor < 0)
		return;
	setsockopt(*descriptor, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = resets}, sizeof(struct linger));
	close(*descriptor);
	*descriptor = -1;
}

static void
act(Action action, uint8_t number, FuzzInput *in)
{
	FuzzInput inserted;

	switch (action)
	{
		case PASS_SOME:
			pass((size_t) number + 1, 0, false);
			break;
		case PASS_ALL:
			for (int i = 0; i <= number % 8; i++)
			{
				pass(SIZE_MAX, 0, false);
				turn();
			}
			break;
		case SERVER_WRITES:
		case CLIENT_WRITES:
			write_text(action == CLIENT_WRITES ? &up : &down, (size_t) number * number + 1);
			break;
		case TOGGLE_CLIENT_READING:
			client_reads = !client_reads;
			break;
		case UPDATE_KEY:
			if (down.received > 0 && SSL_key_update(postgres, number % 2) == 1)
				(void) SSL_do_handshake(postgres);
			break;
		case TRUST_AGAIN:
			/* Once: it takes longer than a handshake. */
			if (!has_trusted_again)
				tls_trust(TRUSTED);
			has_trusted_again = true;
			break;
		case FLIP:
			pass(1, number, false);
			break;
		case INSERT:
			inserted = take_part(in, number);
			(void) send(wire, inserted.data, inserted.size, MSG_DONTWAIT);
			break;
		case DROP:
			pass(number, 0, true);
			break;
		case SERVER_SAYS_GOODBYE:
			(void) SSL_shutdown(postgres);
			break;
		case SERVER_CLOSES:
			close_socket(&wire, number % 2 == 0);
			break;
		case CLIENT_CLOSES:
			close_socket(&client, false);
			break;
		case CUT:
		case N_ACTIONS:
			cut_connections(server);
	}
	turn();
}

/* Returns when the relay has connected to the server.  It has no target then, so it makes no second attempt. */
static void
begin(SSL_CTX *context, int version)
{
	static const struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = SOCKET_PATH};

	postgres = SSL_new(context);
	SSL_set_bio(postgres, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
	SSL_set_accept_state(postgres);
	HOLDS(SSL_set_max_proto_version(postgres, version));
	up.written = up.received = down.written = down.received = 0;
	client_reads = true;
	has_answered = has_trusted_again = false;
	add_target(server);
	client = socket(AF_UNIX, SOCK_STREAM, 0);
	HOLDS(connect(client, (const struct sockaddr *) &address, sizeof address) == 0);
	append(&up, login, sizeof login);
	HOLDS(send(client, login, sizeof login, 0) == sizeof login);
	while ((wire = accept(listener, NULL, NULL)) < 0)
		uv_run(uv_default_loop(), UV_RUN_ONCE);
	clear_targets();
	turn();
}

static bool
is_delivered(void)
{
	return has_answered && up.received == up.written && down.received == down.written;
}

/* The kernel may take its time even on the loopback interface, so the later turns wait. */
#define UNTIL(condition) \
	for (int i = 0; !(condition); i++) \
	{ \
		HOLDS(i < MAX_TURNS); \
		pass(SIZE_MAX, 0, false); \
		turn(); \
		if (i > 100) \
			usleep(100); \
	}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	FuzzInput in = {.data = data, .size = size};
	const uint8_t flags = take_u8(&in);
	const Certificate certificate = flags & FLAGS_CERTIFICATE;
	bool disturbed = false;

	if (server == NULL)
		set_up();
	memcpy(first_reply, offered, sizeof offered);
	if ((flags & FLAG_OTHER_OFFER) != 0)
		first_reply[take_u8(&in) % sizeof offered] ^= 1;
	begin(contexts[certificate], (flags & FLAG_TLS_1_2) != 0 ? TLS1_2_VERSION : TLS1_3_VERSION);
	while (in.size > 0)
	{
		const Action action = (Action) (take_u8(&in) % N_ACTIONS);
		const uint8_t number = take_u8(&in);

		disturbed |= action >= FLIP;
		act(action, number, &in);
	}
	client_reads = true;
	if (certificate < OTHER_NAME && !disturbed)
		UNTIL(is_delivered());
	for (int i = 0; i < 8; i++)
		act(PASS_ALL, 0, &in);
	HOLDS(certificate < OTHER_NAME || up.received == 0);

	close_socket(&client, false);
	close_socket(&wire, true);
	UNTIL(handles() == idle_handles);
	SSL_free(postgres);
	ERR_clear_error();
	return 0;
}
