/*
 * tls.h
 *	  TLS 1.3 on a non-blocking socket, authenticated by the cluster's key alone (decision 0033).
 *
 * There are no certificates and no tickets, so nothing expires.  The pre-shared key is derived from a cluster key and
 * named by its fingerprint.  A caller offers its first key and a listener accepts either, which fits the steps of a
 * rotation (core/keys.h).  Each connection also has a key exchange of its own, so a stolen key opens no recording.
 */
#ifndef PGRAFT_TLS_H
#define PGRAFT_TLS_H

#include "core/keys.h"

/* The first byte that a TLS client sends.  A greeting begins with another one. */
#define PGRAFT_TLS_FIRST_BYTE 22

/* The most data in one record. */
#define PGRAFT_TLS_RECORD_SIZE 16384

typedef struct PgraftTls PgraftTls;

typedef enum PgraftTlsResult
{
	PGRAFT_TLS_DONE,
	PGRAFT_TLS_WANTS_READ, /* repeat the call, with the same arguments, when the socket is readable */
	PGRAFT_TLS_WANTS_WRITE,
	PGRAFT_TLS_ENDED, /* the connection was closed or lost */
	PGRAFT_TLS_FAILED /* the peer broke the protocol, or has another key */
} PgraftTlsResult;

/*
 * `received` is what a listener has read from the socket already; a caller has none.  The keys are copied, and the socket
 * stays the caller's.  NULL when out of memory.
 */
extern PgraftTls *pgraft_tls_new(int socket, const PgraftKeys *keys, const PgraftCrypto *crypto,
								 const uint8_t *received, size_t n_received);
extern void pgraft_tls_free(PgraftTls *tls);

/* PGRAFT_TLS_DONE: the peer has the key. */
extern PgraftTlsResult pgraft_tls_handshake(PgraftTls *tls);

/* After the handshake.  A read is done with at least one byte, a write with all of them. */
extern PgraftTlsResult pgraft_tls_read(PgraftTls *tls, uint8_t *into, size_t size, size_t *n_read);
extern PgraftTlsResult pgraft_tls_write(PgraftTls *tls, const uint8_t *bytes, size_t size);

/* After PGRAFT_TLS_FAILED: a static string for the operator. */
extern const char *pgraft_tls_failure(const PgraftTls *tls);

#endif
