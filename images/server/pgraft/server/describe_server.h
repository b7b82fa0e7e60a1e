/*
 * describe_server.h
 *	  The facts about PostgreSQL that the consensus worker serves over HTTP.
 */
#ifndef PGRAFT_DESCRIBE_SERVER_H
#define PGRAFT_DESCRIBE_SERVER_H

#include "core/health.h"

/* Consensus worker.  Reads only shared memory, so it also works while logins are impossible. */
extern void pgraft_describe_server(PgraftServerFacts *server);

#endif
