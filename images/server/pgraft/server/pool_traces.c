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
#include "parser/analyze.h"
#include "utils/fmgroids.h"
#include "utils/fmgrprotos.h"
#include "utils/guc_tables.h"
#include "utils/plancache.h"

#include "server/pool.h"

/* These decide what a statement means.  The pool compares the values that last, but cannot see a SET LOCAL. */
static struct
{
	const char *name;
	bool only_at_parse; /* PostgreSQL plans again by itself, but the text or its result type stays as it was parsed */
	struct config_generic *variable;
} readers[] = {
	{"TimeZone", false, NULL},
	{"DateStyle", false, NULL},
	{"IntervalStyle", false, NULL},
	{"timezone_abbreviations", false, NULL},
	{"lc_monetary", false, NULL},
	{"xmloption", false, NULL},
	{"array_nulls", false, NULL},
	{"transform_null_equals", false, NULL},
	{"standard_conforming_strings", true, NULL},
	{"client_encoding", true, NULL},
	{"search_path", true, NULL},
	{"role", true, NULL},
	{"session_authorization", true, NULL},
};

static post_parse_analyze_hook_type previous_analyze_hook;
static object_access_hook_type previous_access_hook;
static GucRealAssignHook previous_seed_hook;

static bool has_own_plans;
static bool has_own_statements;
static bool had_temporary_table;
static bool is_seeded;

/* The SET clause of a function does not count, since it is the same for all clients. */
static bool
has_passing_settings(bool is_parse)
{
	for (size_t i = 0; i < lengthof(readers); i++)
		for (const GucStack *change = readers[i].variable->stack; change != NULL; change = change->prev)
			if (change->state != GUC_SAVE && (is_parse || !readers[i].only_at_parse))
				return true;
	/* A client can commit a change and undo it again before the pool hears of it. */
	return pgraft_pool_settings_have_changed();
}

static void
note_analysis(ParseState *state, Query *query, JumbleState *jumble)
{
	if (previous_analyze_hook)
		previous_analyze_hook(state, query, jumble);
	has_own_plans |= has_passing_settings(false);
}

void
pgraft_pool_note_parse(void)
{
	has_own_statements |= had_temporary_table || has_passing_settings(true);
}

/* A temporary table hides a permanent one of its name, and another client's may have other columns. */
void
pgraft_pool_note_temporary_table(void)
{
	had_temporary_table = true;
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
	if (plans_again || has_own_plans)
		ResetPlanCache();
	if (is_seeded)
		DirectFunctionCall1(setseed, Float8GetDatum(2 * pg_prng_double(&pg_global_prng_state) - 1));
	has_own_plans = had_temporary_table = is_seeded = false;
}

void
pgraft_pool_traces_begin(void)
{
	struct config_real *seed = (struct config_real *) find_option("seed", false, false, ERROR);

	for (size_t i = 0; i < lengthof(readers); i++)
		readers[i].variable = find_option(readers[i].name, false, false, ERROR);
	previous_seed_hook = seed->assign_hook;
	seed->assign_hook = note_seed;
	previous_analyze_hook = post_parse_analyze_hook;
	post_parse_analyze_hook = note_analysis;
	previous_access_hook = object_access_hook;
	object_access_hook = note_function;
}
