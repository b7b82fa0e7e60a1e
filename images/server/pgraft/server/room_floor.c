/*
 * room_floor.c
 *	  See room_floor.h.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "utils/guc_tables.h"

#include "server/room_floor.h"
#include "server/room_watch.h"
#include "server/shared.h"

#define MEGABYTE INT64CONST(1048576)

/* The published room is a few tenths of a second old.  With less than this, each write measures it again. */
#define NEAR_FLOOR (256 * MEGABYTE)

/* Most reads write nothing, and none can tell that beforehand.  So together they get this much of the last room. */
#define WAL_FOR_READS (8 * MEGABYTE)

/*
 * The entry point and the commands log in with event_triggers=off (lib/session.sh, scripts/access/sql.ts).  Only a
 * superuser can do that.  A superuser's other sessions, such as the jobs of pg_cron, count as applications.
 */
static bool
began_as_own(void)
{
	const struct config_bool *triggers;

	if (MyBgworkerEntry != NULL)
		return strcmp(MyBgworkerEntry->bgw_library_name, "pgraft") == 0;
	triggers = (struct config_bool *) find_option("event_triggers", false, false, ERROR);
	return triggers->gen.reset_source == PGC_S_CLIENT && !triggers->reset_val;
}

bool
pgraft_is_own_work(void)
{
	static bool is_known;
	static bool is_own;

	if (!is_known)
		is_own = began_as_own();
	is_known = true;
	return is_own;
}

bool
pgraft_is_below(PgraftRoomLine line, PgraftRoomCount *disk)
{
	if (pgraft_published_room() >= NEAR_FLOOR || RecoveryInProgress())
		return false;
	*disk = pgraft_count_room(line, GetXLogInsertRecPtr());
	return disk->left < 0;
}

bool
pgraft_reads_must_stop(PgraftRoomCount *disk)
{
	const XLogRecPtr since = pg_atomic_read_u64(&pgraft_shared->last_room_since);

	return since != InvalidXLogRecPtr && GetXLogInsertRecPtr() >= since + WAL_FOR_READS &&
		   pgraft_is_below(PGRAFT_LAST_ROOM, disk);
}

static const char *
name_of(int32 node_id)
{
	const PgraftMember *member;
	char name[PGRAFT_NAME_SIZE];

	LWLockAcquire(pgraft_shared->lock, LW_SHARED);
	member = pgraft_state_member(&pgraft_shared->state, node_id);
	strlcpy(name, member != NULL ? member->name : "", sizeof name);
	LWLockRelease(pgraft_shared->lock);
	return name[0] != '\0' ? pstrdup(name) : psprintf("%d", node_id);
}

int
pgraft_errroom(const PgraftRoomCount *disk)
{
	static const struct
	{
		const char *rule;
		const char *hint;
	} texts[] = {
		[PGRAFT_RESERVE] =
			{"Large transactions fail below its reserve of",
			 "Write less at a time, or make room. DROP, TRUNCATE, VACUUM and a small DELETE still work."},
		[PGRAFT_FLOOR] = {"All writes fail below its floor of",
						  "Make room with DROP or TRUNCATE, or with DELETE and VACUUM, or grow the disk. Writes then "
						  "return by themselves."},
		[PGRAFT_LAST_ROOM] = {"Only DROP and TRUNCATE may use its last",
							  "Make room with DROP or TRUNCATE, or grow the disk. DELETE, VACUUM and reads write WAL "
							  "too, so they work again once there is room."},
	};

	errcode(ERRCODE_DISK_FULL);
	errmsg("canceling statement because the disk of server %s is short of room", name_of(disk->node_id));
	errdetail("That disk has %s%lld MB free, and needs %lld MB for its backlog of WAL. %s %lld MB.",
			  disk->may_have_more ? "at least " : "", (long long) (Max(disk->free, 0) / MEGABYTE),
			  (long long) ((disk->backlog + MEGABYTE / 2) / MEGABYTE), texts[disk->line].rule,
			  (long long) (disk->kept / MEGABYTE));
	return errhint("%s", texts[disk->line].hint);
}

void
pgraft_refuse_for(const PgraftRoomCount *disk)
{
	ereport(ERROR, pgraft_errroom(disk));
	pg_unreachable();
}
