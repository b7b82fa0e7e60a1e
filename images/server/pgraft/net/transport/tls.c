/*
 * tls.c
 *	  See tls.h.
 */
#include "net/transport/tls.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <string.h>

/* A pre-shared key is bound to one hash, so there is one cipher suite. */
#define SUITE_NAME "TLS_AES_128_GCM_SHA256"
static const uint8_t suite_id[] = {0x13, 0x01};

/* Keeps the pre-shared key apart from the fingerprint and from the MACs of the greeting. */
static const char key_label[] = "pgraft tls psk 1";

struct PgraftTls
{
	SSL *ssl;
	PgraftKeys keys;
	const PgraftCrypto *crypto;
	uint32_t identities[PGRAFT_MAX_KEYS]; /* the fingerprints, in network byte order */
	bool other_key;						  /* the caller named a key that this server lacks */
	bool established;
};

/* OpenSSL takes a pre-shared key in the form of a session, and frees it.  NULL on failure. */
static SSL_SESSION *
session_of(const PgraftTls *tls, const PgraftKey *key)
{
	const uint8_t *parts[1] = {(const uint8_t *) key_label};
	const size_t sizes[1] = {sizeof key_label - 1};
	const SSL_CIPHER *suite = SSL_CIPHER_find(tls->ssl, suite_id);
	SSL_SESSION *session = SSL_SESSION_new();
	uint8_t secret[PGRAFT_MAC_SIZE];
	const bool ok = session != NULL && suite != NULL &&
					tls->crypto->hmac(key->bytes, key->size, parts, sizes, 1, secret) &&
					SSL_SESSION_set1_master_key(session, secret, sizeof secret) &&
					SSL_SESSION_set_cipher(session, suite) && SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION);

	OPENSSL_cleanse(secret, sizeof secret);
	if (ok)
		return session;
	SSL_SESSION_free(session);
	return NULL;
}

static int
offer_key(SSL *ssl, const EVP_MD *hash, const unsigned char **identity, size_t *size, SSL_SESSION **session)
{
	const PgraftTls *tls = SSL_get_app_data(ssl);

	*identity = (const unsigned char *) &tls->identities[0];
	*size = sizeof tls->identities[0];
	*session = session_of(tls, &tls->keys.key[0]);
	return *session != NULL;
}

/* Without a session the handshake fails, because this side has no certificate. */
static int
find_key(SSL *ssl, const unsigned char *identity, size_t size, SSL_SESSION **session)
{
	PgraftTls *tls = SSL_get_app_data(ssl);

	*session = NULL;
	for (int i = 0; i < tls->keys.n; i++)
		if (size == sizeof tls->identities[i] && memcmp(identity, &tls->identities[i], size) == 0)
		{
			*session = session_of(tls, &tls->keys.key[i]);
			return *session != NULL;
		}
	tls->other_key = true;
	return 1;
}

/* Made at the first use, so that a cluster without TLS does not pay for it.  NULL on failure. */
static SSL_CTX *
shared_context(void)
{
	static SSL_CTX *context;

	if (context != NULL)
		return context;
	context = SSL_CTX_new(TLS_method());
	if (context == NULL || !SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) ||
		!SSL_CTX_set_ciphersuites(context, SUITE_NAME) || !SSL_CTX_set_num_tickets(context, 0))
	{
		SSL_CTX_free(context);
		return context = NULL;
	}

	/* Every message has its length, so an end without close_notify cannot shorten one unnoticed. */
	SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_IGNORE_UNEXPECTED_EOF);
	SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_psk_use_session_callback(context, offer_key);
	SSL_CTX_set_psk_find_session_callback(context, find_key);
	return context;
}

/* Has OpenSSL read these bytes before those of the socket. */
static bool
read_first(SSL *ssl, const uint8_t *bytes, size_t size)
{
	BIO *socket = SSL_get_rbio(ssl);
	BIO *buffer = BIO_new(BIO_f_buffer());

	if (buffer == NULL || BIO_set_buffer_read_data(buffer, (void *) bytes, (long) size) != 1 || !BIO_up_ref(socket))
	{
		BIO_free(buffer);
		return false;
	}
	SSL_set0_rbio(ssl, BIO_push(buffer, socket));
	return true;
}

PgraftTls *
pgraft_tls_new(int socket, const PgraftKeys *keys, const PgraftCrypto *crypto, const uint8_t *received,
			   size_t n_received)
{
	SSL_CTX *context = shared_context();
	PgraftTls *tls = context == NULL ? NULL : OPENSSL_zalloc(sizeof *tls);

	if (tls == NULL)
		return NULL;
	tls->keys = *keys;
	tls->crypto = crypto;
	for (int i = 0; i < keys->n; i++)
		tls->identities[i] = htonl(pgraft_key_fingerprint(&keys->key[i], crypto));
	tls->ssl = SSL_new(context);
	if (tls->ssl == NULL || !SSL_set_app_data(tls->ssl, tls) || !SSL_set_fd(tls->ssl, socket) ||
		(n_received > 0 && !read_first(tls->ssl, received, n_received)))
	{
		pgraft_tls_free(tls);
		return NULL;
	}
	if (n_received > 0)
		SSL_set_accept_state(tls->ssl);
	else
	{
		/* No authority is trusted, so this rejects every certificate. */
		SSL_set_verify(tls->ssl, SSL_VERIFY_PEER, NULL);
		SSL_set_connect_state(tls->ssl);
	}
	return tls;
}

void
pgraft_tls_free(PgraftTls *tls)
{
	if (tls == NULL)
		return;
	SSL_free(tls->ssl);
	OPENSSL_clear_free(tls, sizeof *tls);
}

/* SSL_get_error() looks at the thread's error queue, which PostgreSQL uses too.  So each call begins by clearing it. */
static PgraftTlsResult
result_of(const PgraftTls *tls, int rc)
{
	const int error = SSL_get_error(tls->ssl, rc);

	ERR_clear_error();
	switch (error)
	{
		case SSL_ERROR_NONE:
			return PGRAFT_TLS_DONE;
		case SSL_ERROR_WANT_READ:
			return PGRAFT_TLS_WANTS_READ;
		case SSL_ERROR_WANT_WRITE:
			return PGRAFT_TLS_WANTS_WRITE;
		case SSL_ERROR_ZERO_RETURN:
		case SSL_ERROR_SYSCALL:
			return PGRAFT_TLS_ENDED;
		default:
			return PGRAFT_TLS_FAILED;
	}
}

PgraftTlsResult
pgraft_tls_handshake(PgraftTls *tls)
{
	PgraftTlsResult result;

	ERR_clear_error();
	result = result_of(tls, SSL_do_handshake(tls->ssl));
	if (result != PGRAFT_TLS_DONE)
		return result;

	/* A handshake with a pre-shared key counts as resumed.  Any other one has not proved the key. */
	tls->established = SSL_session_reused(tls->ssl) == 1;
	return tls->established ? PGRAFT_TLS_DONE : PGRAFT_TLS_FAILED;
}

PgraftTlsResult
pgraft_tls_read(PgraftTls *tls, uint8_t *into, size_t size, size_t *n_read)
{
	ERR_clear_error();
	return result_of(tls, SSL_read_ex(tls->ssl, into, size, n_read));
}

PgraftTlsResult
pgraft_tls_write(PgraftTls *tls, const uint8_t *bytes, size_t size)
{
	size_t written;

	ERR_clear_error();
	return result_of(tls, SSL_write_ex(tls->ssl, bytes, size, &written));
}

const char *
pgraft_tls_failure(const PgraftTls *tls)
{
	if (tls->established)
		return "a TLS record was changed on its way";
	if (tls->other_key)
		return "not authenticated: it uses TLS with another key";
	return SSL_is_server(tls->ssl) ? "not authenticated: its TLS handshake does not prove the key"
								   : "not authenticated: the TLS handshake failed, as it does with another key";
}
