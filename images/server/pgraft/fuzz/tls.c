/*
 * tls.c
 *	  Fuzzes a connection with TLS between two real transports.  The input plays the network between them, and their owners.
 *
 * Whatever it does, nobody without the key is authenticated, the listener gets only what the caller wrote, no text is
 * readable on the way, and nothing leaks.  If it only delays and splits, everything arrives, and then the end.
 *
 * Input: a byte of flags, then steps of two bytes: the action, with the end in its lowest bit, and a number.
 */
#include "fuzz/support/link.h"

#define FLAG_OTHER_KEY	1
#define FLAG_SECOND_KEY 2 /* the listener is a step further in a rotation */
#define FLAG_PLAIN		4 /* the caller does not use TLS */

/* Most actions end a handshake, so without these few inputs would get to the records. */
#define FLAG_ESTABLISHED 8	/* the steps begin after the greeting */
#define FLAG_GENTLE		 16 /* no step disturbs the connection */
#define FLAG_NARROW		 32 /* the caller's socket soon takes no more */

#define NARROW_BYTES (32 * 1024)
#define MAX_WRITTEN	 (512 * 1024)

typedef enum Action
{
	PASS_SOME,
	PASS_ALL,
	WRITE,
	PAUSE_READING, /* or go on */
	/* These disturb the connection. */
	FLIP,
	INSERT,
	DROP,
	CUT,
	CLOSE_STREAM,
	CLOSE_TRANSPORT,
	N_ACTIONS
} Action;

static void
act(Action action, LinkEnd *end, uint8_t number, FuzzInput *in)
{
	uint8_t dropped[256];
	FuzzInput inserted;

	switch (action)
	{
		case PASS_SOME:
			link_pass(end, (size_t) number + 1, 0);
			break;
		case PASS_ALL:
			for (int i = 0; i <= number % 16; i++)
				link_pass_both(SIZE_MAX);
			break;
		case WRITE:
			if (the_link.caller.stream != NULL && the_link.n_written < MAX_WRITTEN)
				link_write((size_t) number * number + 1);
			break;
		case PAUSE_READING:
			if (end->stream != NULL && number % 2 == 0)
				uv_read_stop(end->stream);
			else if (end->stream != NULL)
				(void) uv_read_start(end->stream, link_alloc, link_read);
			break;
		case FLIP:
			link_pass(end, 1, number);
			break;
		case INSERT:
			inserted = take_part(in, number);
			(void) send(end->relay, inserted.data, inserted.size, MSG_DONTWAIT | MSG_NOSIGNAL);
			break;
		case DROP:
			(void) recv(end->relay, dropped, number, MSG_DONTWAIT);
			break;
		case CUT:
			link_cut(end, number % 2 == 0);
			break;
		case CLOSE_STREAM:
			if (end->stream != NULL)
				pgraft_stream_close(&end->stream);
			break;
		case CLOSE_TRANSPORT:
		case N_ACTIONS:
			link_close_transport(end);
	}
	link_turn();
}

static void
narrow_socket(void)
{
	int size = NARROW_BYTES;

	HOLDS(uv_send_buffer_size((uv_handle_t *) the_link.caller.t->connections->stream, &size) == 0);
}

static void
establish(void)
{
	LINK_UNTIL(the_link.caller.authenticated && the_link.listener.authenticated, link_pass_both(SIZE_MAX));
	HOLDS(the_link.caller.stream != NULL && the_link.listener.stream != NULL);
}

static void
expect_delivery(void)
{
	LinkEnd *caller = &the_link.caller;
	LinkEnd *listener = &the_link.listener;

	establish();
	(void) uv_read_start(listener->stream, link_alloc, link_read); /* it may be reading already */
	LINK_UNTIL(uv_stream_get_write_queue_size(caller->stream) == 0, link_pass_both(SIZE_MAX));
	pgraft_stream_close(&caller->stream);
	LINK_UNTIL(listener->ended, link_pass_both(SIZE_MAX));
	HOLDS(listener->ended && the_link.n_received == the_link.n_written);
	HOLDS(caller->refusals == 0 && listener->refusals == 0);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	FuzzInput in = {.data = data, .size = size};
	const uint8_t flags = take_u8(&in);
	const bool plain = (flags & FLAG_PLAIN) != 0;
	const bool may_pass = !plain && (flags & FLAG_OTHER_KEY) == 0;
	bool disturbed = false;

	link_open((flags & FLAG_OTHER_KEY) != 0 ? "x" : "kn", plain ? PGRAFT_LINKS_ACCEPT : PGRAFT_LINKS_DIAL,
			  (flags & FLAG_SECOND_KEY) != 0 ? "nk" : "k", PGRAFT_LINKS_REQUIRE);
	link_dial();
	if ((flags & FLAG_NARROW) != 0)
		narrow_socket();
	if (may_pass && (flags & FLAG_ESTABLISHED) != 0)
		establish();
	while (in.size > 0)
	{
		const uint8_t what = take_u8(&in);
		const uint8_t number = take_u8(&in);
		const Action action = (Action) (what / 2 % ((flags & FLAG_GENTLE) != 0 ? FLIP : N_ACTIONS));

		disturbed |= action >= FLIP;
		act(action, what % 2 == 0 ? &the_link.caller : &the_link.listener, number, &in);
	}
	if (may_pass && !disturbed)
		expect_delivery();
	for (int i = 0; i < 8; i++)
		link_pass_both(SIZE_MAX);

	/* The listener never answers a greeting in plain text, but the input may: it knows the constant nonce. */
	HOLDS(may_pass || (!the_link.listener.authenticated && (plain || !the_link.caller.authenticated)));
	HOLDS(plain || (!link_has_seen(LINK_TEXT) && !link_has_seen(fuzz_self.address)));
	link_close();
	return 0;
}
