/*
 * keys_in_use.c
 *	  The keys with which greetings are made now, and what everybody may know of them.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "net/consensus/consensus_private.h"

static PgraftKeys keys;
static uint32_t fingerprints[PGRAFT_MAX_KEYS];
static PgraftTransport *transport; /* NULL until the network has started */

static void
set_keys(const PgraftKeys *wanted)
{
	keys = *wanted;
	memset(fingerprints, 0, sizeof fingerprints);
	for (int i = 0; i < keys.n; i++)
		fingerprints[i] = pgraft_key_fingerprint(&keys.key[i], pgraft_config->crypto);
}

void
pgraft_keys_begin(void)
{
	set_keys(&pgraft_config->keys);
}

void
pgraft_keys_use_in(PgraftTransport *own_transport)
{
	transport = own_transport;
}

const PgraftKeys *
pgraft_keys(void)
{
	return &keys;
}

void
pgraft_keys_describe(PgraftRaftStatus *status)
{
	status->n_keys = keys.n;
	memcpy(status->key_fingerprints, fingerprints, sizeof status->key_fingerprints);
}

static void
say_keys(void)
{
	char message[128];

	if (keys.n == 1)
		snprintf(message, sizeof message, "the key %08" PRIx32 " is in use, and no other is accepted", fingerprints[0]);
	else
		snprintf(message, sizeof message, "the key %08" PRIx32 " is in use, and %08" PRIx32 " is accepted as well",
				 fingerprints[0], fingerprints[1]);
	pgraft_config->hooks.log(message);
}

void
pgraft_consensus_use_keys(const PgraftKeys *wanted)
{
	if (pgraft_keys_equal(wanted, &keys))
		return;
	set_keys(wanted);
	if (transport != NULL)
		pgraft_transport_use_keys(transport, &keys);
	say_keys();
}
