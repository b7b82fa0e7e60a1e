/*
 * fuzz.h
 *	  Helpers for all fuzz targets.  A target is one file, whose LLVMFuzzerTestOneInput() feeds one of the extension's
 *	  parsers and asserts invariants with HOLDS.  The sanitizers catch memory errors.
 */
#ifndef PGRAFT_FUZZ_H
#define PGRAFT_FUZZ_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/types.h"

extern int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Aborts if the condition is false.  libFuzzer then saves the input. */
#define HOLDS(condition) \
	do \
	{ \
		if (!(condition)) \
		{ \
			fprintf(stderr, "%s:%d: does not hold: %s\n", __FILE__, __LINE__, #condition); \
			abort(); \
		} \
	} while (0)

/* The unread input.  Reading past its end yields zeros. */
typedef struct FuzzInput
{
	const uint8_t *data;
	size_t size;
} FuzzInput;

static inline uint8_t
take_u8(FuzzInput *in)
{
	if (in->size == 0)
		return 0;
	in->size--;
	return *in->data++;
}

static inline uint16_t
take_u16(FuzzInput *in)
{
	uint16_t low = take_u8(in);

	return (uint16_t) (low | take_u8(in) << 8);
}

/* Takes up to n bytes. */
static inline FuzzInput
take_part(FuzzInput *in, size_t n)
{
	FuzzInput part = {.data = in->data, .size = n < in->size ? n : in->size};

	in->data += part.size;
	in->size -= part.size;
	return part;
}

/* Copies the input to a string of exact size, so that the sanitizer sees an overread.  The caller frees it. */
static inline char *
as_text(FuzzInput in)
{
	char *text = malloc(in.size + 1);

	HOLDS(text != NULL);
	if (in.size > 0)
		memcpy(text, in.data, in.size);
	text[in.size] = '\0';
	return text;
}

/* Replaces the file's content. */
static inline void
put_file(const char *path, FuzzInput content)
{
	FILE *file = fopen(path, "wb");

	HOLDS(file != NULL && fwrite(content.data, 1, content.size, file) == content.size && fclose(file) == 0);
}

/* memcmp() would compare padding too. */
static inline bool
entries_equal(const PgraftPromotion *a, const PgraftPromotion *b, int n)
{
	for (int i = 0; i < n; i++)
		if (a[i].term != b[i].term || a[i].node_id != b[i].node_id || a[i].timeline != b[i].timeline ||
			a[i].parent != b[i].parent || a[i].fork_lsn != b[i].fork_lsn)
			return false;
	return true;
}

#endif
