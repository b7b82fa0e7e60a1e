/** The record that a hook has paused failover on servers of 0.2.0 or older. The next deploy resumes it, from any checkout. */
import * as z from 'zod';
import { readRecord, recordPath } from '../../cluster/cluster-record.js';
import { projectDirectory } from '../lib/paths.js';
import { changeRecord } from '../state/deploy-record.js';
import { openDocker } from './docker.js';
import { ifMajority, readServerRecords, writeServerRecord, type RecordKind } from './server-records.js';

const pauseRecord: RecordKind<boolean> = { name: 'failover-paused', schema: z.boolean() };

/** That a hook has paused failover. It lives with the servers; the record has a copy. */
export interface PauseNote {
  /** The copy. */
  read(): true | undefined;
  /** Updates the copy, if the servers have the note and answer. */
  refresh(): Promise<void>;
  /** @throws RecordsUnansweredError, as forget() does */
  write(): Promise<void>;
  forget(): Promise<void>;
}

export function openPauseNote(prefix: string): PauseNote {
  const keep = (isPaused: boolean) => {
    changeRecord(prefix, { failoverPaused: isPaused || undefined });
  };
  const change = async (isPaused: boolean) => {
    await writeServerRecord(prefix, openDocker(), pauseRecord, isPaused);
    keep(isPaused);
  };
  return {
    read: () => readRecord(recordPath(projectDirectory, prefix)).failoverPaused ?? undefined,
    async refresh() {
      const isPaused = (await ifMajority(readServerRecords(prefix, openDocker())))?.get(pauseRecord);
      if (isPaused !== undefined) keep(isPaused);
    },
    write: async () => change(true),
    forget: async () => change(false),
  };
}
