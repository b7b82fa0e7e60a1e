/*
 * crypto.h
 *	  PostgreSQL's HMAC-SHA-256 and random bytes, for the peer handshake.  Built for backend and frontend.
 */
#ifndef PGRAFT_SERVER_CRYPTO_H
#define PGRAFT_SERVER_CRYPTO_H

#include "core/greeting.h"

/* In the backend it needs a CurrentResourceOwner. */
extern const PgraftCrypto pgraft_server_crypto;

#endif
