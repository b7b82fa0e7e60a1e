/*
 * latch_wait.c
 *	  See latch_wait.h.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/wait_event.h"

#include "server/latch_wait.h"

void
pgraft_latch_wait(const char *event, long milliseconds)
{
	(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, milliseconds,
					 WaitEventExtensionNew(event));
	ResetLatch(MyLatch);
	CHECK_FOR_INTERRUPTS();
}
