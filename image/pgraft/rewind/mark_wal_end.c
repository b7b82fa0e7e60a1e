/*
 * mark_wal_end.c
 *	  Records the end of WAL in pg_control, so that pg_rewind can run on a killed server without crash recovery.
 *
 *	  pgraft-mark-wal-end <data directory> <timeline> <LSN>
 *
 * pg_rewind copies every page that changed between the last common checkpoint and the end of WAL, and PostgreSQL then
 * replays everything from that checkpoint.  Stale or torn pages are therefore rewritten either way.  pg_rewind needs a
 * clean shutdown only to read the end of WAL from pg_control.  If the marked directory is started without a rewind, it
 * is a standby that must replay up to that LSN.
 */
#include "postgres_fe.h"

#include "access/xlogdefs.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "common/logging.h"

static bool
parse_lsn(const char *text, XLogRecPtr *lsn)
{
	uint32 high;
	uint32 low;
	int length = 0;

	if (sscanf(text, "%8X/%8X%n", &high, &low, &length) != 2 || text[length] != '\0')
		return false;
	*lsn = ((XLogRecPtr) high << 32) | low;
	return true;
}

int
main(int argc, char **argv)
{
	ControlFileData *control;
	XLogRecPtr end;
	bool intact;
	char *rest;
	unsigned long timeline;

	pg_logging_init(argv[0]);
	if (argc != 4)
		pg_fatal("usage: %s <data directory> <timeline> <LSN>", get_progname(argv[0]));
	errno = 0;
	timeline = strtoul(argv[2], &rest, 10);
	if (errno != 0 || *rest != '\0' || timeline == 0 || timeline > PG_UINT32_MAX)
		pg_fatal("\"%s\" is not a timeline; give a number from 1", argv[2]);
	if (!parse_lsn(argv[3], &end))
		pg_fatal("\"%s\" is not a WAL position; give one such as 0/3000148", argv[3]);

	control = get_controlfile(argv[1], &intact);
	if (!intact)
		pg_fatal("the control file of \"%s\" is damaged; copy the data again", argv[1]);
	control->state = DB_SHUTDOWNED_IN_RECOVERY;
	control->minRecoveryPoint = end;
	control->minRecoveryPointTLI = (TimeLineID) timeline;
	update_controlfile(argv[1], control, true);
	return 0;
}
