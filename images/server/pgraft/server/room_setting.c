/*
 * room_setting.c
 *	  See room_setting.h.
 */
#include "postgres.h"

#include "utils/guc.h"

#include "server/room_setting.h"
#include "server/room_watch.h"
#include "server/settings.h"
#include "server/shared.h"

static char *unused_room;
static char *unused_node;

/* It is empty if the room is unknown. */
static const char *
show_room_left(void)
{
	static char text[32];
	PgraftRooms rooms;
	PgraftRoom here;
	int64 standbys;

	if (pgraft_shared == NULL || !pgraft_copy_rooms(&rooms) || !pgraft_measure_disk(&here))
		return "";
	standbys = pgraft_room_of_standbys(&rooms, pgraft_node_id, PGRAFT_RESERVE, PGRAFT_NO_GROWTH).left;
	snprintf(text, sizeof text, INT64_FORMAT, Min((int64) here.spare, standbys));
	return text;
}

/* It is empty while writes go on. */
static const char *
show_below_floor(void)
{
	static char text[16];
	PgraftRoomCount disk;

	if (pgraft_shared == NULL)
		return "";
	disk = pgraft_count_room(PGRAFT_FLOOR, 0);
	snprintf(text, sizeof text, "%d", disk.node_id);
	return disk.left < 0 ? text : "";
}

void
pgraft_define_room_setting(void)
{
	DefineCustomStringVariable("pgraft.room_left", "Bytes beyond the reserve on the fullest disk that commits need.",
							   NULL, &unused_room, "", PGC_INTERNAL, GUC_NO_SHOW_ALL | GUC_DISALLOW_IN_FILE, NULL, NULL,
							   show_room_left);
	DefineCustomStringVariable("pgraft.below_floor", "The id of the server whose full disk makes writes fail.", NULL,
							   &unused_node, "", PGC_INTERNAL, GUC_NO_SHOW_ALL | GUC_DISALLOW_IN_FILE, NULL, NULL,
							   show_below_floor);
}
