/*
 * wire.h
 *	  A fake of the libuv stream functions that net/ uses.  It delivers input in chunks of any size and records output.
 *	  The functions have libuv's names, and override the library's at link time.
 */
#ifndef PGRAFT_FUZZ_WIRE_H
#define PGRAFT_FUZZ_WIRE_H

#include <uv.h>

#include "fuzz/fuzz.h"

#define WIRE_MAX	 4
#define WIRE_WRITTEN 1024

typedef struct Wire
{
	uv_stream_t *stream; /* NULL: unused */
	uv_alloc_cb alloc;
	uv_read_cb read;
	bool reading;
	uv_close_cb close; /* set: it is closing */
	bool closing;
	uv_write_t *write;
	uv_write_cb written_cb;
	uint8_t written[WIRE_WRITTEN];
	size_t n_written;
} Wire;

/* Returns NULL once the stream is closed. */
extern Wire *wire_of(const uv_stream_t *stream);

/* The stream that was accepted last. */
extern uv_stream_t *wire_accepted(void);

/* Delivers one chunk of at most `most` bytes.  Returns false if there is no reader or no input left. */
extern bool wire_send(uv_stream_t *stream, FuzzInput *from, size_t most);

/* Delivers end of file, if the stream has a reader. */
extern void wire_end(uv_stream_t *stream);

/* Completes pending writes and closes, as a loop iteration would. */
extern void wire_tick(void);

/* All handles are closed. */
extern bool wire_all_closed(void);

#endif
