/*
 * settings.h
 *	  Reads the consensus worker's settings from the container's environment instead of postgresql.conf.
 */
#ifndef PGRAFT_VOTER_SETTINGS_H
#define PGRAFT_VOTER_SETTINGS_H

#include "net/consensus/consensus.h"

/*
 * Reads PGRAFT_NODE_ID, PGRAFT_NAME, PGRAFT_LISTEN_ADDRESS, PGRAFT_ADVERTISE_ADDRESS, PGRAFT_HEALTH_ADDRESS, PGPORT,
 * PGRAFT_LINKS_FILE and PGRAFT_POSTGRES_SETTINGS.  On failure returns false with the reason in why.
 */
extern bool pgraft_voter_settings(PgraftConsensusConfig *config, char *why, size_t why_size);

#endif
