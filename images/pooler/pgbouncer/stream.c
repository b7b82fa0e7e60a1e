/*
 * stream.c
 *	  Cuts the bytes of a socket into messages, and collects what is to go to the linked socket.
 *
 * All that one read has brought leaves in one write, however many messages are changed, added or dropped.  PgBouncer
 * sends the collected bytes, and reads nothing more from the socket until they are gone.
 */
#include "bouncer.h"

/* PostgreSQL accepts and sends no longer message. */
#define LONGEST_MESSAGE (1024 * 1024 * 1024 + NEW_HEADER_LEN)
/* A short message can bring a long statement with it, so the output of one read needs a limit of its own. */
#define ENOUGH_OUTPUT (64 * 1024)

#define smaller(a, b) ((a) < (b) ? (a) : (b))

void *
must_allocate(size_t size)
{
	void *memory = calloc(1, size);

	if (memory == NULL)
		die("out of memory");
	return memory;
}

static void
append(struct MBuf *buffer, const void *bytes, size_t length)
{
	if (!mbuf_write(buffer, bytes, length))
		die("out of memory");
}

void
stream_write(PgSocket *from, const void *bytes, size_t length)
{
	from->sbuf.dst = &from->link->sbuf;
	append(&from->sbuf.extra_packets, bytes, length);
}

void
stream_write_header(PgSocket *from, char type, size_t body_length)
{
	uint8_t header[NEW_HEADER_LEN] = {type};
	uint32_t length = htonl(body_length + sizeof(length));

	memcpy(header + 1, &length, sizeof(length));
	stream_write(from, header, sizeof(header));
}

void
stream_write_string(PgSocket *from, const char *string)
{
	stream_write(from, string, strlen(string) + 1);
}

void
stream_write_message(PgSocket *from, char type, const void *body, size_t body_length)
{
	stream_write_header(from, type, body_length);
	stream_write(from, body, body_length);
}

/* Whether the linked socket has got only whole messages, and all of them. */
bool
stream_has_sent_all(PgSocket *from)
{
	const Stream *stream = &from->exchange.stream;

	return mbuf_avail_for_read(&from->sbuf.extra_packets) == 0 && (stream->remaining == 0 || stream->drops_remaining);
}

/* The string at this offset of the message's body, or NULL if it does not end within the head. */
const char *
message_string(const Message *message, unsigned offset)
{
	unsigned start = NEW_HEADER_LEN + offset;

	if (start >= message->head_length || memchr(message->head + start, '\0', message->head_length - start) == NULL)
		return NULL;
	return (const char *) message->head + start;
}

static bool
has_valid_length(const Message *message)
{
	return message->length >= NEW_HEADER_LEN && message->length <= LONGEST_MESSAGE;
}

/* Describes the message that begins with these bytes.  Its head may be longer than they are. */
static void
describe(Message *message, const uint8_t *bytes, unsigned count, const Reader *reader)
{
	uint32_t length;

	*message = (Message){.head = bytes, .head_length = NEW_HEADER_LEN};
	if (count < NEW_HEADER_LEN)
		return;
	memcpy(&length, bytes + 1, sizeof(length));
	message->type = bytes[0];
	message->length = ntohl(length) + 1;
	if (!has_valid_length(message))
		return;
	message->head_length = count;
	length = reader->head_length(message);
	message->head_length = smaller(length, message->length);
}

/* Takes as many bytes as the next head needs, and adds their number to `taken`.  Returns whether the head is whole. */
static bool
gather(Stream *stream, const uint8_t *bytes, unsigned count, const Reader *reader, Message *message, unsigned *taken)
{
	if (mbuf_written(&stream->held) == 0)
	{
		describe(message, bytes, count, reader);
		if (message->head_length <= count)
		{
			*taken = message->head_length;
			return true;
		}
	}
	for (;;)
	{
		unsigned held = mbuf_written(&stream->held);
		unsigned more;

		describe(message, mbuf_data(&stream->held), held, reader);
		if (message->head_length <= held || *taken == count)
			return message->head_length <= held;
		more = smaller(message->head_length - held, count - *taken);
		append(&stream->held, bytes + *taken, more);
		*taken += more;
	}
}

static unsigned
pass_remaining(PgSocket *from, const uint8_t *bytes, unsigned count)
{
	Stream *stream = &from->exchange.stream;

	count = smaller(count, stream->remaining);
	if (!stream->drops_remaining)
		stream_write(from, bytes, count);
	stream->remaining -= count;
	return count;
}

/*
 * Returns VERDICT_PASS if it has taken some of the data.  Any other verdict is that of the first message, and all
 * earlier messages have been sent by then.  So the caller may pause or close the socket.
 */
Verdict
stream_read(PgSocket *from, struct MBuf *data, const Reader *reader)
{
	Stream *stream = &from->exchange.stream;
	const uint8_t *bytes = (const uint8_t *) mbuf_data(data) + mbuf_consumed(data);
	unsigned count = mbuf_avail_for_read(data);
	unsigned used = 0;

	while (used < count && mbuf_written(&from->sbuf.extra_packets) < ENOUGH_OUTPUT)
	{
		unsigned held_before = mbuf_written(&stream->held);
		unsigned taken = 0;
		Message message;
		Verdict verdict;

		if (stream->remaining > 0)
		{
			used += pass_remaining(from, bytes + used, count - used);
			continue;
		}
		if (!gather(stream, bytes + used, count - used, reader, &message, &taken))
		{
			used += taken;
			break;
		}
		verdict = has_valid_length(&message) ? reader->handle(from, &message) : VERDICT_INVALID;
		if (verdict > VERDICT_DROP)
		{
			/* PgBouncer calls again only while bytes are left in its buffer, so the last ones stay there. */
			stream->held.write_pos = held_before;
			if (used == 0)
				return verdict;
			break;
		}
		if (verdict == VERDICT_PASS)
			stream_write(from, message.head, message.head_length);
		stream->remaining = message.length - message.head_length;
		stream->drops_remaining = verdict == VERDICT_DROP;
		mbuf_free(&stream->held);
		used += taken;
	}
	sbuf_prepare_skip(&from->sbuf, used);
	return VERDICT_PASS;
}
