/*
 * without_wal.c
 *	  Loaded into pg_rewind (LD_PRELOAD): it then copies no segments of WAL.
 *
 * pg_rewind 17 copies all of the primary's pg_wal, which under load is more than everything else that it copies.  This server has the WAL up to the
 * fork itself (image/node/rewind.sh), and streams the rest.  The files are left out of the list that pg_rewind asks the primary for; a
 * query that is not known is passed on as it is.
 */
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>

#include "libpq-fe.h"

/* Its last part joins "files" with pg_tablespace, and has no condition. */
#define LIST_BEGINS "WITH RECURSIVE files (path, filename, size, isdir) AS ("
#define LIST_ENDS	"AND oid::text = files.filename\n"

__attribute__((visibility("default"))) PGresult *
PQexec(PGconn *conn, const char *query)
{
	PGresult *(*plain)(PGconn *, const char *) = (PGresult * (*) (PGconn *, const char *) ) dlsym(RTLD_NEXT, "PQexec");
	char without[4096];
	size_t size = strlen(query);

	if (strncmp(query, LIST_BEGINS, strlen(LIST_BEGINS)) != 0 || size < strlen(LIST_ENDS) ||
		strcmp(query + size - strlen(LIST_ENDS), LIST_ENDS) != 0 || size + 128 > sizeof without)
		return plain(conn, query);
	snprintf(without, sizeof without, "%sWHERE NOT (files.path = 'pg_wal/' AND files.filename ~ '^[0-9A-F]{24}$')",
			 query);
	return plain(conn, without);
}
