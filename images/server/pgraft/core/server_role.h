/*
 * server_role.h
 *	  A server's role as clients see it in pgraft_get_cluster_status() and over HTTP.
 */
#ifndef PGRAFT_SERVER_ROLE_H
#define PGRAFT_SERVER_ROLE_H

#include "core/policy.h"

typedef enum PgraftServerRole
{
	PGRAFT_ROLE_WAITING = 0,
	PGRAFT_ROLE_STANDBY,
	PGRAFT_ROLE_PROMOTING,
	PGRAFT_ROLE_PRIMARY,
	PGRAFT_ROLE_REJOINING,
	PGRAFT_N_ROLES
} PgraftServerRole;

/* Derives the role from the current action and the term of the primary that the server streams from (0: none). */
extern PgraftServerRole pgraft_server_role(PgraftAction action, uint64_t following_term);

extern const char *pgraft_server_role_name(PgraftServerRole role);

#endif
