/*
 * inherited_files.c
 *	  See inherited_files.h.
 *
 * The entry point locks the data directory through a file that every process of the postmaster inherits: whoever gets
 * the lock knows that none of them is left.  A program that one of them has started (archive_command, COPY ...  TO
 * PROGRAM) may outlive the server, and must not keep it from being started again.
 */
#include "postgres.h"

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include "server/inherited_files.h"

#define OPEN_FILES "/proc/self/fd"

void
pgraft_close_files_on_exec(void)
{
	DIR *directory = opendir(OPEN_FILES);
	struct dirent *entry;

	if (directory == NULL)
		ereport(FATAL, errcode_for_file_access(), errmsg("could not open directory \"%s\": %m", OPEN_FILES));
	while ((entry = readdir(directory)) != NULL)
	{
		int file = atoi(entry->d_name);
		int flags = file > STDERR_FILENO ? fcntl(file, F_GETFD) : -1;

		if (flags >= 0)
			(void) fcntl(file, F_SETFD, flags | FD_CLOEXEC);
	}
	closedir(directory);
}
