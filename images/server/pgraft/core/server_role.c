/*
 * server_role.c
 *	  See server_role.h.
 */
#include "core/server_role.h"

PgraftServerRole
pgraft_server_role(PgraftAction action, uint64_t following_term)
{
	switch (action)
	{
		case PGRAFT_SERVE:
			return PGRAFT_ROLE_PRIMARY;
		case PGRAFT_STAY:
		case PGRAFT_FOLLOW:
			return following_term != 0 ? PGRAFT_ROLE_STANDBY : PGRAFT_ROLE_WAITING;
		case PGRAFT_COMMIT_INTENT:
		case PGRAFT_PROMOTE:
		case PGRAFT_AWAIT_PROMOTION:
		case PGRAFT_COMMIT_RECORD:
		case PGRAFT_GIVE_UP:
			return PGRAFT_ROLE_PROMOTING;
		case PGRAFT_REJOIN:
		case PGRAFT_FENCE:
		case PGRAFT_DISCARD:
			return PGRAFT_ROLE_REJOINING;
		case PGRAFT_WAIT:
		case PGRAFT_FREEZE:
		case PGRAFT_EXPECT:
		case PGRAFT_TRANSFER:
			break;
	}
	return PGRAFT_ROLE_WAITING;
}

const char *
pgraft_server_role_name(PgraftServerRole role)
{
	static const char *const role_names[PGRAFT_N_ROLES] = {
		[PGRAFT_ROLE_WAITING] = "waiting", [PGRAFT_ROLE_STANDBY] = "standby",	  [PGRAFT_ROLE_PROMOTING] = "promoting",
		[PGRAFT_ROLE_PRIMARY] = "primary", [PGRAFT_ROLE_REJOINING] = "rejoining",
	};

	return role_names[role];
}
