/*
 * libraft.h
 *	  Pins the version of libraft. Files in net/ include this header instead of <raft.h>.
 *
 * net/ relies on more than libraft's documented interface, so another version could compile and still misbehave. Before
 * upgrading, check the wire format (transport/raft_message.c, raft_payload.c), the fields of struct raft, and the
 * libraft bugs that raft/io_messages.c, raft/io_storage.c and raft/truncation.c work around.
 */
#ifndef PGRAFT_LIBRAFT_H
#define PGRAFT_LIBRAFT_H

#include <raft.h>

#if RAFT_VERSION_NUMBER / 100 != 22
#error "pgraft is written for libraft 0.22: see net/libraft.h for what to compare with this version"
#endif

#endif
