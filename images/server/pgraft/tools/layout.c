/*
 * layout.c
 *	  See layout.h.  Compiled with the image, and part of no program.
 */
#include "postgres_fe.h"

#include "access/rmgr.h"
#include "access/xlog_internal.h"
#include "access/xlogrecord.h"
#include "catalog/pg_control.h"

#include "tools/layout.h"

#define SAME(ours, theirs) StaticAssertDecl((ours) == (theirs), #ours " differs in this PostgreSQL")

SAME(CONTROL_VERSION, offsetof(ControlFileData, pg_control_version));
SAME(CONTROL_STATE, offsetof(ControlFileData, state));
SAME(CONTROL_REDO, offsetof(ControlFileData, checkPointCopy.redo));
SAME(CONTROL_CHECKPOINT_TIMELINE, offsetof(ControlFileData, checkPointCopy.ThisTimeLineID));
SAME(CONTROL_PREVIOUS_TIMELINE, offsetof(ControlFileData, checkPointCopy.PrevTimeLineID));
SAME(CONTROL_RECOVERY_POINT, offsetof(ControlFileData, minRecoveryPoint));
SAME(CONTROL_RECOVERY_TIMELINE, offsetof(ControlFileData, minRecoveryPointTLI));
SAME(CONTROL_SEGMENT_SIZE, offsetof(ControlFileData, xlog_seg_size));
SAME(CONTROL_CHECK, offsetof(ControlFileData, crc));
SAME(CONTROL_SIZE, offsetof(ControlFileData, crc) + sizeof(pg_crc32c));
SAME(OWN_CONTROL_VERSION, PG_CONTROL_VERSION);
SAME(STATE_STANDBY_STOPPED, DB_SHUTDOWNED_IN_RECOVERY);
SAME(STATE_STANDBY_RUNNING, DB_IN_ARCHIVE_RECOVERY);

SAME(WAL_PAGE_SIZE, XLOG_BLCKSZ);
SAME(PAGE_MAGIC, XLOG_PAGE_MAGIC);
SAME(PAGE_INFO, offsetof(XLogPageHeaderData, xlp_info));
SAME(PAGE_POSITION, offsetof(XLogPageHeaderData, xlp_pageaddr));
SAME(PAGE_REST, offsetof(XLogPageHeaderData, xlp_rem_len));
SAME(SHORT_HEADER_SIZE, SizeOfXLogShortPHD);
SAME(LONG_HEADER_SIZE, SizeOfXLogLongPHD);
SAME(PAGE_BEGINS_INSIDE, XLP_FIRST_IS_CONTRECORD);
SAME(PAGE_LONG_HEADER, XLP_LONG_HEADER);
SAME(PAGE_OVERWRITES, XLP_FIRST_IS_OVERWRITE_CONTRECORD);

SAME(RECORD_PREVIOUS, offsetof(XLogRecord, xl_prev));
SAME(RECORD_INFO, offsetof(XLogRecord, xl_info));
SAME(RECORD_MANAGER, offsetof(XLogRecord, xl_rmid));
SAME(RECORD_CHECK, offsetof(XLogRecord, xl_crc));
SAME(RECORD_HEADER_SIZE, SizeOfXLogRecord);
SAME(SWITCH_RECORD, XLOG_SWITCH);
SAME(0, RM_XLOG_ID);
