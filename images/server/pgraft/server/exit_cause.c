/*
 * exit_cause.c
 *	  See exit_cause.h.
 *
 * Users may change the log's prefix and verbosity, and a session can write any text to it.  So the messages that end a
 * run are copied to a file, each as a line "<level>: <message>".  The entry point removes it before each start.
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "miscadmin.h"

#include "server/exit_cause.h"

#define LINE_SIZE 1024

static emit_log_hook_type emit_log_before;
static const char *path;

/* From LogChildExit().  Workers exit with a code all the time, but a signal or the startup process ends the run. */
static bool
tells_of_fatal_exit(const ErrorData *error)
{
	if (error->message_id == NULL)
		return false;
	if (strcmp(error->message_id, "%s (PID %d) was terminated by signal %d: %s") == 0)
		return true;
	return strcmp(error->message_id, "%s (PID %d) exited with exit code %d") == 0 &&
		   strncmp(error->message, "startup process ", strlen("startup process ")) == 0;
}

/* Returns NULL for a message that does not end the run. */
static const char *
level_of_cause(const ErrorData *error)
{
	const bool in_postmaster = MyProcPid == PostmasterPid;

	if (error->message == NULL)
		return NULL;
	if (error->elevel == PANIC)
		return "PANIC";
	if (error->elevel == FATAL && (in_postmaster || MyBackendType == B_STARTUP))
		return "FATAL";
	return in_postmaster && tells_of_fatal_exit(error) ? "LOG" : NULL;
}

/* One write, so that the lines of several processes do not mix.  A failure cannot be reported from inside a report. */
static void
append_line(const char *level, const char *message)
{
	char line[LINE_SIZE];
	const int file = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);
	size_t size;
	ssize_t written pg_attribute_unused();

	if (file < 0)
		return;
	snprintf(line, sizeof line, "%s: %s", level, message);
	size = strcspn(line, "\n");
	line[size] = '\n';
	written = write(file, line, size + 1);
	close(file);
}

static void
emit_log(ErrorData *error)
{
	const char *level = level_of_cause(error);

	if (level != NULL)
		append_line(level, error->message);
	if (emit_log_before)
		emit_log_before(error);
}

void
pgraft_exit_cause_install(void)
{
	path = getenv("PGRAFT_EXIT_CAUSE_FILE");
	if (path == NULL)
		return;
	emit_log_before = emit_log_hook;
	emit_log_hook = emit_log;
}
