/*
 * preference_settings.c
 *	  See preference_settings.h.
 */
#include "postgres.h"

#include "storage/proc.h"
#include "utils/guc.h"

#include "server/preference_settings.h"
#include "server/shared.h"

static char *unused_preference;
static bool manual_switchover = true;

static const char *
show_preference(void)
{
	static char json[192];
	char ids[PGRAFT_PREFERENCE_SIZE];
	PgraftPreference preference;
	PgraftReturn found;

	if (pgraft_shared == NULL || MyProc == NULL)
		return "";
	LWLockAcquire(pgraft_shared->lock, LW_SHARED);
	preference = pgraft_shared->state.preference;
	found = pgraft_shared->role.preferred_return;
	LWLockRelease(pgraft_shared->lock);
	if (preference.nodes == 0)
		return "";
	pgraft_preference_format(preference.nodes, ids);
	snprintf(json, sizeof json,
			 "{\"ids\":[%s],\"rests\":%s,\"returns\":%d,\"state\":\"%s\",\"candidate\":%d,\"seconds\":%d}", ids,
			 preference.rests ? "true" : "false", preference.returns, pgraft_return_state_name(found.state),
			 found.node_id, (int) ((found.left_ms + 999) / 1000));
	return json;
}

void
pgraft_define_preference_settings(void)
{
	DefineCustomStringVariable("pgraft.preference", "The preferred primaries and the state of the return, as JSON.",
							   NULL, &unused_preference, "", PGC_INTERNAL, GUC_NO_SHOW_ALL | GUC_DISALLOW_IN_FILE, NULL,
							   NULL, show_preference);
	DefineCustomBoolVariable(
		"pgraft.manual_switchover", "A switchover by this session stops the return to the preferred primary.", NULL,
		&manual_switchover, true, PGC_USERSET, GUC_NO_SHOW_ALL | GUC_DISALLOW_IN_FILE, NULL, NULL, NULL);
}

/* Without a preference the leader may be of a version that refuses a cause. */
PgraftTransferCause
pgraft_session_transfer_cause(void)
{
	bool has_preference;

	LWLockAcquire(pgraft_shared->lock, LW_SHARED);
	has_preference = pgraft_shared->state.preference.nodes != 0;
	LWLockRelease(pgraft_shared->lock);
	return has_preference && manual_switchover ? PGRAFT_TRANSFER_MANUAL : PGRAFT_TRANSFER_OTHER;
}
