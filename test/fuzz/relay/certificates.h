/*
 * certificates.h
 *	  What a played server can show to the relay.
 */
#ifndef PGRAFT_FUZZ_CERTIFICATES_H
#define PGRAFT_FUZZ_CERTIFICATES_H

#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "fuzz/fuzz.h"

/* A server with a new self-signed certificate, which is also written to `trusted` unless that is NULL. */
static inline SSL_CTX *
new_server_context(const char *names, long days_left, FILE *trusted)
{
	static int made;
	SSL_CTX *context = SSL_CTX_new(TLS_server_method());
	EVP_PKEY *key = EVP_EC_gen("P-256");
	X509 *certificate = X509_new();
	X509_NAME *subject = X509_get_subject_name(certificate);
	X509_EXTENSION *alternatives = X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, names);
	const unsigned char name[] = {(unsigned char) ('a' + made++), '\0'};

	HOLDS(X509_set_version(certificate, X509_VERSION_3) && X509_set_pubkey(certificate, key));
	HOLDS(X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC, name, -1, -1, 0));
	HOLDS(X509_set_issuer_name(certificate, subject) && X509_add_ext(certificate, alternatives, -1));
	HOLDS(X509_gmtime_adj(X509_getm_notBefore(certificate), -100 * 86400));
	HOLDS(X509_gmtime_adj(X509_getm_notAfter(certificate), days_left * 86400));
	HOLDS(X509_sign(certificate, key, EVP_sha256()) > 0);
	HOLDS(SSL_CTX_use_certificate(context, certificate) && SSL_CTX_use_PrivateKey(context, key));
	HOLDS(trusted == NULL || PEM_write_X509(trusted, certificate));
	SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
	X509_EXTENSION_free(alternatives);
	X509_free(certificate);
	EVP_PKEY_free(key);
	return context;
}

#endif
