/*
 * sync_names.c
 *	  See sync_names.h.  Missing information yields a setting that no standby satisfies.
 */
#include "core/sync_names.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/text_writer.h"

/*
 * PostgreSQL truncates application_name to 63 bytes, but not synchronous_standby_names.  A longer name would never
 * match, and no commit would be confirmed.
 */
#define APPLICATION_NAME_MAX 63
#define INCARNATION_DIGITS	 8

int
pgraft_sync_count(int n_voters)
{
	return n_voters / 2;
}

void
pgraft_application_name(const PgraftMember *member, char *buf, size_t size)
{
	if (member->name[0] == '\0' || strlen(member->incarnation) < INCARNATION_DIGITS)
		(void) snprintf(buf, size, "%" PRId32 "_unknown", member->node_id);
	else
		(void) snprintf(buf, size, "%.*s_%.*s", APPLICATION_NAME_MAX - 1 - INCARNATION_DIGITS, member->name,
						INCARNATION_DIGITS, member->incarnation);
}

static void
append_voter(const PgraftState *state, int32_t node_id, bool first, PgraftText *text)
{
	const PgraftMember unknown = {.node_id = node_id};
	const PgraftMember *member = pgraft_state_member(state, node_id);
	char name[APPLICATION_NAME_MAX + 1];

	pgraft_application_name(member != NULL ? member : &unknown, name, sizeof(name));
	pgraft_text_add(text, "%s\"%s\"", first ? "" : ", ", name);
}

static bool
names_contain(const int32_t *ids, int n, int32_t id)
{
	for (int i = 0; i < n; i++)
		if (ids[i] == id)
			return true;
	return false;
}

/*
 * A majority of the voters must hold a commit, and self is normally one of them.  While self is being removed its own
 * copy does not count, so one more standby must confirm.
 */
int
pgraft_format_sync_names(const PgraftState *state, int32_t self, const int32_t *voters, int n_voters, char *buf,
						 size_t size)
{
	bool self_votes = names_contain(voters, n_voters, self);
	int n_others = 0;
	PgraftText text;

	if (size == 0)
		return -1;
	pgraft_text_begin(&text, buf, size);
	if (n_voters == 1 && self_votes)
		return 0;
	pgraft_text_add(&text, "ANY %d (", pgraft_sync_count(n_voters) + (self_votes ? 0 : 1));
	for (int i = 0; i < n_voters; i++)
	{
		if (voters[i] == self)
			continue;
		append_voter(state, voters[i], n_others == 0, &text);
		n_others++;
	}

	/* An unknown configuration must not mean "release every waiting commit", nor be a syntax error. */
	if (n_others == 0)
		append_voter(state, 0, true, &text);
	pgraft_text_add(&text, ")");
	if (!text.failed)
		return (int) text.used;
	buf[0] = '\0';
	return -1;
}
