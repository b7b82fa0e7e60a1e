/*
 * without_wal.c
 *	  An LD_PRELOAD library that keeps pg_rewind from copying WAL segments.
 *
 * pg_rewind 17 copies the primary's entire pg_wal, which under load exceeds everything else that it copies.  This
 * server has its own WAL up to the fork (image/node/rewind.sh), and streams the rest.  The library filters the segments
 * out of pg_rewind's query for the file list, and passes any other query through.
 */
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>

#include "libpq-fe.h"

/* The query ends with a join of "files" and pg_tablespace, and has no WHERE clause. */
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
