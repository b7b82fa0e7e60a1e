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

/* It is empty if the room is unknown. */
static const char *
show_room_left(void)
{
	static char text[32];
	PgraftRooms rooms;
	int64_t here;

	if (pgraft_shared == NULL || !pgraft_copy_rooms(&rooms) || !pgraft_spare_bytes(&here))
		return "";
	snprintf(text, sizeof text, INT64_FORMAT, (int64) Min(here, pgraft_room_of_standbys(&rooms, pgraft_node_id)));
	return text;
}

void
pgraft_define_room_setting(void)
{
	DefineCustomStringVariable("pgraft.room_left", "Bytes beyond the reserve on the fullest disk that commits need.",
							   NULL, &unused_room, "", PGC_INTERNAL, GUC_NO_SHOW_ALL | GUC_DISALLOW_IN_FILE, NULL, NULL,
							   show_room_left);
}
