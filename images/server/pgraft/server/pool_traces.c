/*
 * pool_traces.c
 *	  Removes what a pool's client has left in the session without asking for it.  See pool.h.
 *
 * That is the last value of each sequence, the seed of random(), and cached plans.  A plan holds what the settings of its
 * moment have made of the statement's text, such as the instant that a timestamp literal means.
 */
#include "postgres.h"

#include "catalog/objectaccess.h"
#include "commands/sequence.h"
#include "common/pg_prng.h"
#include "utils/fmgroids.h"
#include "utils/fmgrprotos.h"
#include "utils/guc_tables.h"
#include "utils/plancache.h"

#include "server/pool.h"

/* These decide what a prepared statement means.  The pool compares the values that last, but cannot see a SET LOCAL. */
static const char *const parser_names[] = {
	"standard_conforming_strings", "client_encoding", "search_path", "role",
	"session_authorization",	   "TimeZone",		  "DateStyle",	 "IntervalStyle"};
static struct config_generic *parser_variables[lengthof(parser_names)];

static object_access_hook_type previous_access_hook;
static GucRealAssignHook previous_seed_hook;

static bool has_foreign_plans;
static bool has_own_plans;
static bool has_own_statements;
static bool had_temporary_table;
static bool is_seeded;

void
pgraft_pool_drop_foreign_plans(void)
{
	if (has_foreign_plans)
		ResetPlanCache();
	has_foreign_plans = false;
}

/* The client's plans now differ from those of the client before it, and from those of the next. */
static void
note_own_plans(void)
{
	if (pgraft_pool_has_transaction())
		return;
	pgraft_pool_drop_foreign_plans();
	has_own_plans = true;
}

/*
 * PostgreSQL reads literals by these settings, and does not plan again when they change.  An assign hook is not told its
 * variable, so each one needs a function of its own that calls the former hook.
 */
/* clang-format off */
#define FOR_EACH_LITERAL_SETTING(apply) \
	apply(TimeZone, string, String, const char *) \
	apply(DateStyle, string, String, const char *) \
	apply(timezone_abbreviations, string, String, const char *) \
	apply(lc_monetary, string, String, const char *) \
	apply(IntervalStyle, enum, Enum, int) \
	apply(xmloption, enum, Enum, int) \
	apply(array_nulls, bool, Bool, bool) \
	apply(transform_null_equals, bool, Bool, bool)
/* clang-format on */

#define DEFINE_HOOK(name, kind, Kind, Value) \
	static Guc##Kind##AssignHook previous_##name; \
	static void assign_own_##name(Value value, void *extra) \
	{ \
		if (previous_##name) \
			previous_##name(value, extra); \
		note_own_plans(); \
	}

#define INSTALL_HOOK(name, kind, Kind, Value) \
	{ \
		struct config_##kind *variable = (struct config_##kind *) find_option(#name, false, false, ERROR); \
\
		previous_##name = variable->assign_hook; \
		variable->assign_hook = assign_own_##name; \
	}

FOR_EACH_LITERAL_SETTING(DEFINE_HOOK)

/* The SET clause of a function does not count, since it is the same for all clients. */
static bool
parses_under_passing_settings(void)
{
	for (size_t i = 0; i < lengthof(parser_variables); i++)
		for (const GucStack *change = parser_variables[i]->stack; change != NULL; change = change->prev)
			if (change->state != GUC_SAVE)
				return true;
	/* A client can commit a change and undo it again before the pool hears of it. */
	return pgraft_pool_settings_were_committed();
}

void
pgraft_pool_note_parse(void)
{
	has_own_statements |= had_temporary_table || parses_under_passing_settings();
}

/* A temporary table hides a permanent one of its name, and another client's may have other columns. */
void
pgraft_pool_note_temporary_table(void)
{
	had_temporary_table = true;
	pgraft_pool_drop_foreign_plans();
}

void
pgraft_pool_note_own_statements(void)
{
	has_own_statements = has_own_plans = true;
}

bool
pgraft_pool_take_own_statements(void)
{
	bool had = has_own_statements;

	has_own_statements = false;
	return had;
}

static void
note_function(ObjectAccessType access, Oid class, Oid object, int part, void *argument)
{
	if (previous_access_hook)
		previous_access_hook(access, class, object, part, argument);
	is_seeded |= access == OAT_FUNCTION_EXECUTE && object == F_SETSEED;
}

static void
note_seed(double value, void *extra)
{
	previous_seed_hook(value, extra);
	is_seeded = true;
}

void
pgraft_pool_forget_client(bool plans_again)
{
	ResetSequenceCaches();
	has_foreign_plans = true;
	if (plans_again || has_own_plans)
		pgraft_pool_drop_foreign_plans();
	if (is_seeded)
		DirectFunctionCall1(setseed, Float8GetDatum(2 * pg_prng_double(&pg_global_prng_state) - 1));
	has_own_plans = had_temporary_table = is_seeded = false;
}

void
pgraft_pool_traces_begin(void)
{
	struct config_real *seed = (struct config_real *) find_option("seed", false, false, ERROR);

	for (size_t i = 0; i < lengthof(parser_names); i++)
		parser_variables[i] = find_option(parser_names[i], false, false, ERROR);
	FOR_EACH_LITERAL_SETTING(INSTALL_HOOK)
	previous_seed_hook = seed->assign_hook;
	seed->assign_hook = note_seed;
	previous_access_hook = object_access_hook;
	object_access_hook = note_function;
}
