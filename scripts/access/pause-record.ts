/** The servers' record that a hook, not the user, has paused failover. The next deploy resumes it, from any checkout. */
import * as z from 'zod';
import { openDocker } from './docker.js';
import { readServerRecords, RecordsUnansweredError, writeServerRecord, type RecordKind } from './server-records.js';

const pauseRecord: RecordKind<boolean> = { name: 'failover-paused', schema: z.boolean() };

/** Undefined if the servers have no such record, or no majority of them answers. */
export async function readPauseRecord(prefix: string): Promise<boolean | undefined> {
  try {
    return (await readServerRecords(prefix, openDocker())).get(pauseRecord);
  } catch (error) {
    if (error instanceof RecordsUnansweredError) return undefined;
    throw error;
  }
}

/** @throws RecordsUnansweredError */
export async function writePauseRecord(prefix: string, isPaused: boolean): Promise<void> {
  await writeServerRecord(prefix, openDocker(), pauseRecord, isPaused);
}
