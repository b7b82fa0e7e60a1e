/*
 * keys.h
 *	  The shared keys in pgraft.key_file that authenticate members (core/greeting.h): one, or two during a rotation.
 *
 * A server makes its challenges with the first key and accepts both.  A rotation goes through [old], [old, new], [new,
 * old] and [new], and finishes each step on all servers before the next.  Adjacent steps are always compatible.
 */
#ifndef PGRAFT_KEYS_H
#define PGRAFT_KEYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PGRAFT_MAC_SIZE			32
#define PGRAFT_KEY_SIZE			64
#define PGRAFT_MINIMAL_KEY_SIZE 16
#define PGRAFT_MAX_KEYS			2

typedef struct PgraftCrypto
{
	/* out: PGRAFT_MAC_SIZE bytes; parts are concatenated; false on failure */
	bool (*hmac)(const uint8_t *key, size_t key_size, const uint8_t *const parts[], const size_t sizes[], int n,
				 uint8_t *out);
	bool (*random)(uint8_t *out, size_t size);
} PgraftCrypto;

typedef struct PgraftKey
{
	uint8_t bytes[PGRAFT_KEY_SIZE];
	size_t size;
} PgraftKey;

typedef struct PgraftKeys
{
	int n;
	PgraftKey key[PGRAFT_MAX_KEYS];
} PgraftKeys;

/* Parses one key per line, in lower-case hex.  On failure returns false with a reason that never quotes the text. */
extern bool pgraft_keys_parse(const char *text, PgraftKeys *keys, char *why, size_t why_size);

extern bool pgraft_keys_equal(const PgraftKeys *a, const PgraftKeys *b);

/*
 * Identifies a key without revealing it: the first bytes of a MAC, which is no more than any client gets for a HELLO.
 * Returns 0 if the HMAC fails.
 */
extern uint32_t pgraft_key_fingerprint(const PgraftKey *key, const PgraftCrypto *crypto);

#endif
