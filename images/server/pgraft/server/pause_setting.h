/*
 * pause_setting.h
 *	  The read-only setting pgraft.pause_limit.  That it exists tells a deploy that this server ends a timed pause.
 */
#ifndef PGRAFT_PAUSE_SETTING_H
#define PGRAFT_PAUSE_SETTING_H

extern void pgraft_define_pause_setting(void);

#endif
