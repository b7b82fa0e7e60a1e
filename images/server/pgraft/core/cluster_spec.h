/*
 * cluster_spec.h
 *	  Parses and validates pgraft.initial_cluster, addresses and names.
 */
#ifndef PGRAFT_CLUSTER_SPEC_H
#define PGRAFT_CLUSTER_SPEC_H

#include "core/types.h"

typedef struct PgraftSpecNode
{
	char name[PGRAFT_NAME_SIZE];	   /* "": no node has this id */
	char address[PGRAFT_ADDRESS_SIZE]; /* host:port */
} PgraftSpecNode;

typedef struct PgraftClusterSpec
{
	int n; /* the highest id; node i of the cluster is nodes[i - 1] */
	PgraftSpecNode nodes[PGRAFT_MAX_NODES];
} PgraftClusterSpec;

/*
 * Parses 'primary=pgraft-primary:7001,replica1=pgraft-replica1:7002'.  Spaces around names and addresses are allowed,
 * and an empty text gives n = 0.  An empty place between the commas skips an id.  Returns false, quoting the offending
 * piece in err, for an id above PGRAFT_MAX_NODES, for a duplicate or invalid name or address, and for commas alone.
 */
extern bool pgraft_spec_parse(const char *text, PgraftClusterSpec *spec, char *err, size_t err_size);

/* A name: 1 to 63 of [A-Za-z0-9_-], beginning with a letter. */
extern bool pgraft_name_valid(const char *name);

/* An incarnation, or a Raft group's id: exactly 32 hexadecimal digits. */
extern bool pgraft_incarnation_valid(const char *incarnation);

/* A DNS name or a dotted quad: 1 to 253 of [A-Za-z0-9.-]. */
extern bool pgraft_host_valid(const char *host);

/*
 * Splits host:port.  The host must pass pgraft_host_valid(), and the port must be 1 to 65535, digits only.  Otherwise
 * returns false with the reason in err.  IPv6 is rejected because libraft's addresses do not support it.
 */
extern bool pgraft_address_parse(const char *text, char *host, size_t host_size, uint16_t *port, char *err,
								 size_t err_size);

#endif
