/*
 * files.h
 *	  Small files that survive a power cut: write a temporary file, fsync it, rename it, fsync the directory.
 */
#ifndef PGRAFT_FILES_H
#define PGRAFT_FILES_H

#include <stdbool.h>
#include <stddef.h>

/* Functions that return int return 0 or an errno. */
extern int pgraft_write_durably(const char *path, const char *text, size_t size);

/* Atomic, but without fsync: a power cut may leave the old text or an empty file. */
extern int pgraft_write_unsynced(const char *path, const char *text, size_t size);
extern int pgraft_rename_durably(const char *from, const char *to);

/* A missing file is not an error. */
extern int pgraft_remove_durably(const char *path);

/*
 * Reads at most size - 1 bytes and appends a NUL. Returns EFBIG if the file is longer, and EBADMSG if it contains a
 * NUL, which would hide the rest.
 */
extern int pgraft_read_file(const char *path, char *buf, size_t size);

/* Makes the directory (0700) if it is missing. */
extern int pgraft_make_directory(const char *path);

/* Removes the files (not directories) in a directory. */
extern int pgraft_empty_directory(const char *path);
extern bool pgraft_file_exists(const char *path);

/* Locks a directory until this process exits. Returns EWOULDBLOCK if it is locked and `wait` is false. */
extern int pgraft_lock_directory(const char *path, bool wait);

#endif
