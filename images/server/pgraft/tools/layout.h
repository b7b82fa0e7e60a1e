/*
 * layout.h
 *	  The offsets that pgraft-data reads in PostgreSQL's files.  layout.c checks them against PostgreSQL's headers
 *	  when the image is built.
 */
#ifndef PGRAFT_LAYOUT_H
#define PGRAFT_LAYOUT_H

/* global/pg_control: offsets */
#define CONTROL_VERSION				8
#define CONTROL_STATE				16
#define CONTROL_REDO				40
#define CONTROL_CHECKPOINT_TIMELINE 48
#define CONTROL_PREVIOUS_TIMELINE	52
#define CONTROL_RECOVERY_POINT		136
#define CONTROL_RECOVERY_TIMELINE	144
#define CONTROL_SEGMENT_SIZE		228
#define CONTROL_CHECK				(PG_MAJOR < 18 ? 288 : 292)
#define CONTROL_SIZE				(CONTROL_CHECK + 4)
#define OWN_CONTROL_VERSION			(PG_MAJOR * 100)

/* The values of CONTROL_STATE that a standby leaves. */
#define STATE_STANDBY_STOPPED 2
#define STATE_STANDBY_RUNNING 5

/* A page of WAL: offsets in its header, flags in PAGE_INFO. */
#define WAL_PAGE_SIZE	   8192
#define PAGE_MAGIC		   (PG_MAJOR < 18 ? 0xD116 : 0xD118)
#define PAGE_INFO		   2
#define PAGE_POSITION	   8
#define PAGE_REST		   16
#define SHORT_HEADER_SIZE  24
#define LONG_HEADER_SIZE   40 /* of a segment's first page */
#define PAGE_BEGINS_INSIDE 0x0001
#define PAGE_LONG_HEADER   0x0002
#define PAGE_OVERWRITES	   0x0008

/* A record: offsets in its header, which begins with its size. */
#define RECORD_PREVIOUS	   8
#define RECORD_INFO		   16
#define RECORD_MANAGER	   17
#define RECORD_CHECK	   20
#define RECORD_HEADER_SIZE 24
#define SWITCH_RECORD	   0x40 /* in resource manager 0: the rest of the segment is empty */

#endif
