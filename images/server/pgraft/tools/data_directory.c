/*
 * data_directory.c
 *	  See data_directory.h.
 */
#include "tools/data_directory.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/history_file.h"
#include "core/position.h"
#include "net/files.h"
#include "tools/layout.h"
#include "tools/log.h"

static bool
read_history(const char *directory, PgraftData *data, char *err, size_t err_size)
{
	static char text[PGRAFT_HISTORY_TEXT_SIZE];
	char path[PATH_MAX];
	int rc;

	(void) snprintf(path, sizeof path, "%s/pgraft.chain", directory);
	rc = pgraft_read_file(path, text, sizeof text);
	data->n_entries = 0;
	if (rc == ENOENT)
		return true;
	if (rc == EFBIG || rc == EBADMSG)
	{
		(void) snprintf(err, err_size, "it is no text, or too long");
		return false;
	}
	if (rc != 0)
		pgraft_fail("could not read %s: %s; look at the volume's disk", path, strerror(rc));
	data->n_entries = pgraft_history_parse(text, data->entries, PGRAFT_MAX_PROMOTIONS, err, err_size);
	return data->n_entries >= 0;
}

static uint32_t
get(const uint8_t *control, int offset)
{
	uint32_t value;

	memcpy(&value, control + offset, sizeof value); /* pg_control has native byte order */
	return value;
}

static bool
control_is_intact(const uint8_t *control)
{
	return get(control, CONTROL_CHECK) == pgraft_crc32c(0, control, CONTROL_CHECK);
}

static bool
is_segment_size(uint32_t size)
{
	return size >= 1024 * 1024 && size <= 1024 * 1024 * 1024 && (size & (size - 1)) == 0;
}

/* A damaged pg_control leaves the fields zero.  PostgreSQL will report the damage. */
static void
read_control_file(const char *directory, PgraftData *data)
{
	uint8_t control[CONTROL_SIZE] = {0};
	char path[PATH_MAX];
	int fd;
	bool complete;

	(void) snprintf(path, sizeof path, "%s/global/pg_control", directory);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	complete = fd >= 0 && read(fd, control, sizeof control) == (ssize_t) sizeof control;
	if (fd >= 0)
		close(fd);
	data->wal.segment_size = 0;
	data->timeline = 0;
	data->recovery_point = 0;
	data->redo = 0;
	data->was_standby = false;
	if (!complete || get(control, CONTROL_VERSION) != OWN_CONTROL_VERSION || !control_is_intact(control) ||
		!is_segment_size(get(control, CONTROL_SEGMENT_SIZE)))
		return;
	data->wal.segment_size = get(control, CONTROL_SEGMENT_SIZE);
	data->timeline = get(control, CONTROL_CHECKPOINT_TIMELINE);
	data->recovery_timeline = get(control, CONTROL_RECOVERY_TIMELINE);
	if (data->recovery_timeline > data->timeline)
		data->timeline = data->recovery_timeline;
	memcpy(&data->recovery_point, control + CONTROL_RECOVERY_POINT, sizeof data->recovery_point);
	memcpy(&data->redo, control + CONTROL_REDO, sizeof data->redo);
	data->was_standby =
		get(control, CONTROL_STATE) == STATE_STANDBY_STOPPED || get(control, CONTROL_STATE) == STATE_STANDBY_RUNNING;
}

bool
pgraft_data_read(const char *directory, PgraftData *data, char *err, size_t err_size)
{
	if (snprintf(data->wal.directory, sizeof data->wal.directory, "%s/pg_wal", directory) > PATH_MAX - 64)
		pgraft_fail("the path %s is too long", directory);
	read_control_file(directory, data);
	return read_history(directory, data, err, err_size);
}

uint32_t
pgraft_data_newest_timeline(const PgraftData *data)
{
	return data->n_entries > 0 ? data->entries[data->n_entries - 1].timeline : 1;
}

static uint64_t
smaller(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

/*
 * Walks back from the newest timeline until one has WAL past its fork.  An older timeline's WAL past a fork is
 * abandoned and does not count.  A promotion with an unknown fork counts only if it has WAL of its own.
 */
PgraftPosition
pgraft_data_position(const PgraftData *data)
{
	PgraftPosition position = {0};
	uint64_t limit = UINT64_MAX;
	int n_known = data->n_entries;

	for (int i = data->n_entries; i >= 0; i--)
	{
		const PgraftPromotion *entry = i > 0 ? &data->entries[i - 1] : NULL;
		const uint32_t oldest = data->n_entries > 0 ? data->entries[0].parent : 1;
		const uint64_t end = smaller(pgraft_timeline_end(&data->wal, entry != NULL ? entry->timeline : oldest), limit);

		if (end > position.lsn)
			position.lsn = end;
		if (entry == NULL || end > entry->fork_lsn)
			break;
		if (entry->fork_lsn != 0)
			limit = entry->fork_lsn;
		else
			n_known = i - 1;
	}
	n_known = pgraft_entries_in_use(data->entries, n_known, position.lsn);
	position.term = n_known > 0 ? data->entries[n_known - 1].term : 0;
	return position;
}

void
pgraft_data_report(const PgraftData *data, uint64_t end_lsn, PgraftReport *report)
{
	const int n = data->n_entries < PGRAFT_REPORT_ENTRIES ? data->n_entries : PGRAFT_REPORT_ENTRIES;

	report->end_lsn = end_lsn;
	report->n_entries = n;
	memcpy(report->entries, data->entries + data->n_entries - n, sizeof(PgraftPromotion) * (size_t) n);
}

void
pgraft_begin_first_timeline(const char *directory)
{
	const uint32_t first = 1;
	uint8_t control[CONTROL_SIZE] = {0};
	char path[PATH_MAX];
	uint32_t check;
	int fd;

	(void) snprintf(path, sizeof path, "%s/global/pg_control", directory);
	fd = open(path, O_RDWR);
	if (fd < 0 || pread(fd, control, sizeof control, 0) != (ssize_t) sizeof control)
		pgraft_fail("could not read %s: %s; restore the backup again", path, strerror(errno));
	if (!control_is_intact(control))
		pgraft_fail("%s is damaged; restore the backup again", path);
	memcpy(control + CONTROL_CHECKPOINT_TIMELINE, &first, sizeof first);
	memcpy(control + CONTROL_PREVIOUS_TIMELINE, &first, sizeof first);
	check = pgraft_crc32c(0, control, CONTROL_CHECK);
	memcpy(control + CONTROL_CHECK, &check, sizeof check);
	if (pwrite(fd, control, sizeof control, 0) != (ssize_t) sizeof control || fsync(fd) != 0 || close(fd) != 0)
		pgraft_fail("could not write %s: %s; look at the volume's disk", path, strerror(errno));
}
