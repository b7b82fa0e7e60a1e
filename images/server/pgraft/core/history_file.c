/*
 * history_file.c
 *	  See history_file.h.
 *
 * The history decides what a server may stream and whether its data counts, so parsing is strict: one malformed line
 * invalidates the file.  The last line needs its newline, or a file truncated inside a number would yield a different
 * number.  Older files and hand-written ones have no checksum.
 */
#include "core/history_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/codec.h"
#include "core/text_parts.h"

#define HISTORY_FIELDS "timeline term fork_lsn parent_timeline node_id"

#define CHECK_LABEL		  "# " HISTORY_FIELDS ", crc32 "
#define FIRST_LINE_LENGTH (sizeof CHECK_LABEL "00000000\n" - 1)

static void
format_first_line(char line[FIRST_LINE_LENGTH + 1], const char *rest)
{
	const uint32_t checksum = pgraft_crc32((const uint8_t *) rest, strlen(rest));

	(void) snprintf(line, FIRST_LINE_LENGTH + 1, CHECK_LABEL "%08" PRIx32 "\n", checksum);
}

void
pgraft_write_history_entry(PgraftText *text, const PgraftPromotion *entry)
{
	pgraft_text_add(text, "%" PRIu32 " %" PRIu64 " " PGRAFT_LSN_FORMAT " %" PRIu32 " %" PRId32 "\n", entry->timeline,
					entry->term, PGRAFT_LSN_ARGS(entry->fork_lsn), entry->parent, entry->node_id);
}

/* Writes a placeholder for the checksum, and fills it in last. */
size_t
pgraft_history_format(const PgraftPromotion *entries, int n, char *buf, size_t size)
{
	char first[FIRST_LINE_LENGTH + 1];
	PgraftText text;

	pgraft_text_begin(&text, buf, size);
	pgraft_text_add(&text, CHECK_LABEL "00000000\n");
	for (int i = 0; i < n; i++)
		pgraft_write_history_entry(&text, &entries[i]);
	if (text.failed)
		return 0;
	format_first_line(first, buf + FIRST_LINE_LENGTH);
	memcpy(buf, first, FIRST_LINE_LENGTH);
	return text.used;
}

/* True also without a checksum.  Damage that turns the first line into a plain comment leaves the entries intact. */
static bool
checksum_matches(const char *text)
{
	char first[FIRST_LINE_LENGTH + 1];

	if (strncmp(text, CHECK_LABEL, sizeof CHECK_LABEL - 1) != 0)
		return true;
	if (strlen(text) < FIRST_LINE_LENGTH)
		return false;
	format_first_line(first, text + FIRST_LINE_LENGTH);
	return strncmp(text, first, FIRST_LINE_LENGTH) == 0;
}

/* Consumes a number and the spaces after it, of which there must be at least one. */
static bool
take_field(const char **text, uint64_t max, uint64_t *value)
{
	if (!pgraft_take_number(text, 10, max, value) || (**text != ' ' && **text != '\t'))
		return false;
	pgraft_skip_blanks(text);
	return true;
}

/* Nothing but spaces or a comment up to the newline. */
static bool
is_blank(const char *line)
{
	pgraft_skip_blanks(&line);
	return *line == '#' || *line == '\n';
}

bool
pgraft_take_history_entry(const char **text, PgraftPromotion *entry)
{
	uint64_t timeline, term, fork_lsn, parent, node_id;

	if (!take_field(text, UINT32_MAX, &timeline) || !take_field(text, UINT64_MAX, &term) ||
		!pgraft_take_lsn(text, &fork_lsn) || (**text != ' ' && **text != '\t'))
		return false;
	pgraft_skip_blanks(text);
	if (!take_field(text, UINT32_MAX, &parent) || !pgraft_take_number(text, 10, INT32_MAX, &node_id))
		return false;
	pgraft_skip_blanks(text);
	if (!pgraft_take_char(text, '\n'))
		return false;
	*entry = (PgraftPromotion){
		.term = term,
		.node_id = (int32_t) node_id,
		.timeline = (uint32_t) timeline,
		.parent = (uint32_t) parent,
		.fork_lsn = fork_lsn,
	};
	return term > 0 && node_id > 0 && parent > 0;
}

/* Can entry come after previous?  If not, writes the reason to err. */
static bool
entry_follows(const PgraftPromotion *previous, const PgraftPromotion *entry, int line, char *err, size_t err_size)
{
	if (entry->parent >= entry->timeline)
		(void) snprintf(err, err_size,
						"line %d: timeline %" PRIu32 " cannot leave timeline %" PRIu32 ", which is not older", line,
						entry->timeline, entry->parent);
	else if (previous != NULL && entry->term <= previous->term)
		(void) snprintf(err, err_size, "line %d: term %" PRIu64 " is not newer than term %" PRIu64 " before it", line,
						entry->term, previous->term);
	else if (previous != NULL && entry->timeline <= previous->timeline)
		(void) snprintf(err, err_size, "line %d: timeline %" PRIu32 " is not newer than timeline %" PRIu32 " before it",
						line, entry->timeline, previous->timeline);
	else
		return true;
	return false;
}

int
pgraft_history_parse(const char *text, PgraftPromotion *entries, int max, char *err, size_t err_size)
{
	int n = 0;

	if (*text == '\0')
	{
		(void) snprintf(err, err_size, "it is empty");
		return -1;
	}
	if (!checksum_matches(text))
	{
		(void) snprintf(err, err_size, "its checksum does not match");
		return -1;
	}
	for (int line = 1; *text != '\0'; line++)
	{
		const char *end = strchr(text, '\n');
		const char *p = text;
		PgraftPromotion entry;

		if (end == NULL)
		{
			(void) snprintf(err, err_size, "line %d has no end: the file was cut off", line);
			return -1;
		}
		text = end + 1;
		if (is_blank(p))
			continue;
		if (!pgraft_take_history_entry(&p, &entry))
		{
			(void) snprintf(err, err_size, "line %d is not a history entry: expected \"" HISTORY_FIELDS "\"", line);
			return -1;
		}
		if (!entry_follows(n > 0 ? &entries[n - 1] : NULL, &entry, line, err, err_size))
			return -1;
		if (n >= max)
		{
			(void) snprintf(err, err_size, "line %d: more than %d history entries", line, max);
			return -1;
		}
		entries[n++] = entry;
	}
	return n;
}
