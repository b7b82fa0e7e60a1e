/*
 * cluster_spec.c
 *	  See cluster_spec.h.
 *
 * A person typed this input, so every error quotes the bad piece and says what was expected.
 */
#include "core/cluster_spec.h"

#include <string.h>

#include "core/text_parts.h"

#define HOST_MAX  253
#define QUOTE_MAX 80 /* characters of bad input that an error quotes */

/* ASCII only: the locale must not decide what a name is. */
static bool
is_letter(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

static bool
is_digit(char c)
{
	return c >= '0' && c <= '9';
}

static bool
is_space(char c)
{
	return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

bool
pgraft_name_valid(const char *name)
{
	size_t length = strlen(name);

	if (length < 1 || length >= PGRAFT_NAME_SIZE || !is_letter(name[0]))
		return false;
	for (size_t i = 0; i < length; i++)
		if (!is_letter(name[i]) && !is_digit(name[i]) && name[i] != '_' && name[i] != '-')
			return false;
	return true;
}

bool
pgraft_incarnation_valid(const char *incarnation)
{
	const size_t digits = strspn(incarnation, "0123456789abcdefABCDEF");

	return digits == PGRAFT_INCARNATION_SIZE - 1 && incarnation[digits] == '\0';
}

static bool
host_valid(const char *host, size_t length)
{
	if (length < 1 || length > HOST_MAX)
		return false;
	for (size_t i = 0; i < length; i++)
		if (!is_letter(host[i]) && !is_digit(host[i]) && host[i] != '.' && host[i] != '-')
			return false;
	return true;
}

bool
pgraft_host_valid(const char *host)
{
	return host_valid(host, strlen(host));
}

/* Parses 1 to 65535 without a sign or leading zeros.  Returns 0 for anything else. */
static uint16_t
port_value(const char *text)
{
	uint64_t value;

	if (text[0] == '0' || !pgraft_take_number(&text, 10, UINT16_MAX, &value) || *text != '\0')
		return 0;
	return (uint16_t) value;
}

bool
pgraft_address_parse(const char *text, char *host, size_t host_size, uint16_t *port, char *err, size_t err_size)
{
	const char *colon = strchr(text, ':');
	size_t length;

	if (colon == NULL)
		return pgraft_parse_error(err, err_size, "address \"%.*s\" has no port: expected host:port", QUOTE_MAX, text);
	if (text[0] == '[' || strchr(colon + 1, ':') != NULL)
		return pgraft_parse_error(err, err_size,
								  "address \"%.*s\" is IPv6, which Raft's addresses do not support: "
								  "use a host name or an IPv4 address",
								  QUOTE_MAX, text);
	length = (size_t) (colon - text);
	if (!host_valid(text, length))
		return pgraft_parse_error(err, err_size, "address \"%.*s\" has a bad host: expected 1 to %d of A-Z a-z 0-9 . -",
								  QUOTE_MAX, text, HOST_MAX);
	if (length >= host_size)
		return pgraft_parse_error(err, err_size, "address \"%.*s\" has a host of %zu characters, and only %zu fit",
								  QUOTE_MAX, text, length, host_size - 1);
	*port = port_value(colon + 1);
	if (*port == 0)
		return pgraft_parse_error(err, err_size, "address \"%.*s\" has a bad port: expected a number from 1 to 65535",
								  QUOTE_MAX, text);
	memcpy(host, text, length);
	host[length] = '\0';
	return true;
}

/* Host names are case-insensitive. */
static bool
address_equal(const char *a, const char *b)
{
	while (*a != '\0' && pgraft_ascii_lower(*a) == pgraft_ascii_lower(*b))
	{
		a++;
		b++;
	}
	return *a == '\0' && *b == '\0';
}

/* Copy [begin, end) without the spaces around it into field; false if it does not fit. */
static bool
copy_trimmed(char *field, size_t size, const char *begin, const char *end)
{
	while (begin < end && is_space(*begin))
		begin++;
	while (end > begin && is_space(end[-1]))
		end--;
	if ((size_t) (end - begin) >= size)
		return false;
	memset(field, 0, size);
	memcpy(field, begin, (size_t) (end - begin));
	return true;
}

/* Parses the name=address in [begin, end) and puts it at this index of spec. */
static bool
add_node(PgraftClusterSpec *spec, int index, const char *begin, const char *end, char *err, size_t err_size)
{
	PgraftSpecNode *node;
	const char *equals = memchr(begin, '=', (size_t) (end - begin));
	int quoted = end - begin > QUOTE_MAX ? QUOTE_MAX : (int) (end - begin);
	char host[PGRAFT_ADDRESS_SIZE];
	uint16_t port;

	if (equals == NULL)
		return pgraft_parse_error(err, err_size, "\"%.*s\" has no \"=\": expected name=host:port", quoted, begin);
	if (index >= PGRAFT_MAX_NODES)
		return pgraft_parse_error(err, err_size, "\"%.*s\" is one too many: at most %d nodes", quoted, begin,
								  PGRAFT_MAX_NODES);
	node = &spec->nodes[index];
	if (!copy_trimmed(node->name, sizeof(node->name), begin, equals) || !pgraft_name_valid(node->name))
		return pgraft_parse_error(err, err_size,
								  "\"%.*s\" has a bad name: expected 1 to %d of A-Z a-z 0-9 _ -, "
								  "beginning with a letter",
								  quoted, begin, PGRAFT_NAME_SIZE - 1);
	if (!copy_trimmed(node->address, sizeof(node->address), equals + 1, end))
		return pgraft_parse_error(err, err_size, "\"%.*s\" has an address of more than %d characters", quoted, begin,
								  PGRAFT_ADDRESS_SIZE - 1);
	if (!pgraft_address_parse(node->address, host, sizeof(host), &port, err, err_size))
		return false;
	for (int i = 0; i < spec->n; i++)
	{
		if (strcmp(spec->nodes[i].name, node->name) == 0)
			return pgraft_parse_error(err, err_size, "name \"%s\" is there twice: each node has its own", node->name);
		if (address_equal(spec->nodes[i].address, node->address))
			return pgraft_parse_error(err, err_size, "address \"%.*s\" is there twice: each node has its own",
									  QUOTE_MAX, node->address);
	}
	spec->n = index + 1;
	return true;
}

bool
pgraft_spec_parse(const char *text, PgraftClusterSpec *spec, char *err, size_t err_size)
{
	memset(spec, 0, sizeof(*spec));
	while (is_space(*text))
		text++;
	if (*text == '\0')
		return true;
	for (int index = 0;; index++)
	{
		const char *end = text + strcspn(text, ",");

		while (text < end && is_space(*text))
			text++;
		if (text != end && !add_node(spec, index, text, end, err, err_size))
			return false;
		if (*end == '\0')
			return spec->n > 0 ||
				   pgraft_parse_error(err, err_size, "there are only commas: expected name=host:port between them");
		text = end + 1;
	}
}
