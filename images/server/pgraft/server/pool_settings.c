/*
 * pool_settings.c
 *	  Lists the settings that a pool's client has made, and makes them again in another session.  See pool.h.
 *
 * PostgreSQL has no hook for a changed setting, but only a commit makes a change last.  So each commit looks at the few
 * dozen variables that do not have their built-in value.  PostgreSQL keeps those in a circular list.  Its head is not
 * exported, and is found as the one link that belongs to no variable.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "storage/proc.h"
#include "utils/acl.h"
#include "utils/guc_tables.h"
#include "utils/memutils.h"

#include "server/pool.h"

/* The pool holds a list for each client. */
#define LONGEST_LIST (64 * 1024)

#define foreach_setting(name, value, list) \
	for (const char *name = (list), *value; *name != '\0' && (value = name + strlen(name) + 1); \
		 name = value + strlen(value) + 1)

typedef struct config_generic Variable;

static dlist_head *changed_variables;
static int session_variables; /* how many the last list had */
static bool have_changed;
static StringInfoData login_values; /* of the settings that a client has given at its startup */

static Variable *
variable_at(dlist_node *link)
{
	return dlist_container(Variable, nondef_link, link);
}

static dlist_head *
find_changed_variables(void)
{
	int count;
	Variable **all = get_guc_variables(&count);
	/* The login has set this one. */
	dlist_node *link = &find_option("session_authorization", false, false, ERROR)->nondef_link;

	for (;; link = link->next)
	{
		int i = 0;

		while (i < count && &all[i]->nondef_link != link)
			i++;
		if (i == count)
			break;
	}
	pfree(all);
	return (dlist_head *) link;
}

/* The variables that cannot be reset are those of one transaction, and the seed. */
static bool
is_of_session(const Variable *variable)
{
	return variable->source == PGC_S_SESSION && !(variable->flags & GUC_NO_RESET);
}

static int
compare_names(const ListCell *one, const ListCell *other)
{
	return pg_strcasecmp(((Variable *) lfirst(one))->name, ((Variable *) lfirst(other))->name);
}

/* Sorted, so that clients with equal settings have equal lists. */
static List *
variables_of_session(void)
{
	List *variables = NIL;
	dlist_iter at;

	dlist_foreach(at, changed_variables)
	{
		if (is_of_session(variable_at(at.cur)))
			variables = lappend(variables, variable_at(at.cur));
	}
	list_sort(variables, compare_names);
	return variables;
}

/*
 * PostgreSQL refuses another temp_buffers in a session in which any client has used a temporary table.  And the timer of
 * idle_session_timeout would end the session just when the next client gets it.
 */
static bool
anyone_can_set(const Variable *variable)
{
	return variable->context == PGC_USERSET && strcmp(variable->name, "temp_buffers") != 0 &&
		   (IdleSessionTimeout == 0 || strcmp(variable->name, "idle_session_timeout") != 0);
}

static bool
login_can_set(const Variable *variable)
{
	return anyone_can_set(variable) ||
		   (variable->context == PGC_SUSET &&
			pg_parameter_aclcheck(variable->name, GetAuthenticatedUserId(), ACL_SET) == ACLCHECK_OK);
}

static void
append_setting(StringInfo list, const char *name, const char *value)
{
	appendBinaryStringInfo(list, name, strlen(name) + 1);
	appendBinaryStringInfo(list, value, strlen(value) + 1);
}

static const char *
value_of(const Variable *variable)
{
	static char number[32];

	if (variable->vartype != PGC_REAL)
		return GetConfigOption(variable->name, false, false);
	/* GetConfigOption() would round it. */
	snprintf(number, sizeof number, "%.17g", *((const struct config_real *) variable)->variable);
	return number;
}

/* A setting that needs a kept session must fail here if there is no place for one.  Later it could not be undone. */
static void
check_commit(XactEvent event, void *unused)
{
	int count = 0;
	dlist_iter at;

	if ((event != XACT_EVENT_PRE_COMMIT && event != XACT_EVENT_PRE_PREPARE) || pgraft_pool_has_transaction())
		return;
	dlist_foreach(at, changed_variables)
	{
		const Variable *variable = variable_at(at.cur);

		count += is_of_session(variable);
		if (variable->stack == NULL || (variable->flags & GUC_NO_RESET))
			continue;
		have_changed = true;
		if (variable->stack->state == GUC_SET && is_of_session(variable) &&
			(!login_can_set(variable) || strlen(value_of(variable)) > LONGEST_LIST))
			pgraft_pool_keep(psprintf("the setting \"%s\"", variable->name));
	}
	/* A variable that was reset to its built-in value has left the list. */
	have_changed |= count != session_variables;
}

/* A SET that a SET LOCAL ... TO DEFAULT has hidden is back in the list only after its commit. */
bool
pgraft_pool_settings_have_changed(void)
{
	int count = 0;
	dlist_iter at;

	dlist_foreach(at, changed_variables)
	{
		count += is_of_session(variable_at(at.cur));
	}
	return have_changed || count != session_variables;
}

bool
pgraft_pool_settings_were_committed(void)
{
	return have_changed;
}

bool
pgraft_pool_settings_list(StringInfo list)
{
	List *variables = variables_of_session();
	bool can_move = true;

	session_variables = list_length(variables);
	foreach_ptr(Variable, variable, variables)
	{
		append_setting(list, variable->name, value_of(variable));
		if (anyone_can_set(variable) || !can_move)
			continue;
		pgraft_pool_start_transaction();
		can_move = login_can_set(variable);
		pgraft_pool_commit();
	}
	list_free(variables);
	have_changed = false;
	return can_move && list->len <= LONGEST_LIST;
}

static void
set(const char *name, const char *value, GucContext context, GucSource source)
{
	(void) set_config_option_ext(name, value, context, source, GetAuthenticatedUserId(), GUC_ACTION_SET, true, ERROR,
								 false);
}

static void
reset_session(void)
{
	foreach_ptr(Variable, variable, variables_of_session())
	{
		set(variable->name, NULL, PGC_SUSET, PGC_S_SESSION);
	}
}

/* The role comes last, because session_authorization resets it. */
static void
set_all(const char *list, GucContext context, GucSource source)
{
	const char *role = NULL;

	foreach_setting(name, value, list)
	{
		if (strcmp(name, "role") == 0)
			role = value;
		else
			set(name, value, context, source);
	}
	if (role != NULL)
		set("role", role, context, source);
}

/* A value such as the DateStyle "ISO" changes only a part, and must not get the rest from the client before. */
static void
reset_startup(const char *startup, GucContext rights)
{
	set_all(login_values.data, rights, PGC_S_CLIENT);
	foreach_setting(name, value, startup)
	{
		bool is_known = false;

		foreach_setting(known, known_value, login_values.data)
		{
			is_known |= strcmp(known, name) == 0;
		}
		if (!is_known)
			append_setting(&login_values, name, GetConfigOption(name, false, false));
	}
}

/*
 * The startup values get the source that they have in a direct connection, so that RESET returns to them.  Any client
 * that connects directly can claim to be a pool, so nothing here has more rights than the login.
 */
void
pgraft_pool_settings_restore(const char *startup, const char *session)
{
	bool is_superuser = superuser_arg(GetAuthenticatedUserId());
	GucContext at_startup = is_superuser ? PGC_SU_BACKEND : PGC_BACKEND;

	reset_session();
	reset_startup(startup, at_startup);
	set_all(startup, at_startup, PGC_S_CLIENT);
	set_all(session, is_superuser ? PGC_SUSET : PGC_USERSET, PGC_S_SESSION);
	session_variables = list_length(variables_of_session());
}

/* The settings of a login trigger become defaults, or the first client would reset them. */
static void
adopt_login_settings(void)
{
	StringInfoData list;

	initStringInfo(&list);
	(void) pgraft_pool_settings_list(&list);
	if (list.len > 0)
	{
		pgraft_pool_start_transaction();
		reset_session();
		set_all(list.data, PGC_SUSET, PGC_S_CLIENT);
		pgraft_pool_commit();
	}
	session_variables = 0;
	pfree(list.data);
}

void
pgraft_pool_settings_begin(void)
{
	MemoryContext before = MemoryContextSwitchTo(TopMemoryContext);

	initStringInfo(&login_values);
	MemoryContextSwitchTo(before);
	changed_variables = find_changed_variables();
	adopt_login_settings();
	RegisterXactCallback(check_commit, NULL);
}
