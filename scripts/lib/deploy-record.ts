/** Writes what this machine remembers of a cluster: see cluster/cluster-record.ts. */
import { rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { currentAttempt, formerNotes, readRecord, recordPath, type ClusterRecord } from '../../cluster/cluster-record.js';
import { rememberedSettingsPath } from '../../cluster/load-settings.js';
import type { ClusterSettings } from '../../cluster/settings.js';
import { readTextFile } from '../../setup/text-file.mjs';
import { projectDirectory, removePrivateFile, writePrivateFile } from './paths.js';

/**
 * Note `changes`; undefined forgets.
 *
 * Hooks that run at the same time write the same field or none, so nothing is lost between reading and writing.
 */
export function changeRecord(prefix: string, changes: ClusterRecord, root = projectDirectory): void {
  const path = recordPath(root, prefix);
  const before = readRecord(path);
  const text = JSON.stringify({ ...before, ...changes });
  if (text === JSON.stringify(before)) return;
  if (text === '{}') {
    forgetRecord(prefix, root);
    return;
  }
  writePrivateFile(path, `${text}\n`);
  removeFormerNotes(path);
}

export function forgetRecord(prefix: string, root = projectDirectory): void {
  const path = recordPath(root, prefix);
  // first: without the record they would count again
  removeFormerNotes(path);
  removePrivateFile(path);
}

function removeFormerNotes(path: string): void {
  for (const name of formerNotes) rmSync(join(dirname(path), name), { force: true });
}

/** Whether a deploy has begun and not ended well: one of npm start, or the first one. */
export function isDeployUnfinished(prefix: string, root = projectDirectory): boolean {
  const { unfinished, firstDeploy } = readRecord(recordPath(root, prefix));
  return unfinished === true || firstDeploy?.finished === false;
}

/** One field of the record, for code that needs no other. */
interface Note<T> {
  read(): T | undefined;
  write(value: T): void;
  forget(): void;
}

export type DeployRecord = Note<readonly string[]>;
export type PauseNote = Note<true>;

/** The containers that Terraform did not know when the last deploy began; undefined before the first one. */
export function openDeployRecord(prefix: string): DeployRecord {
  return openNote(prefix, 'unmanaged');
}

export function openPauseNote(prefix: string): PauseNote {
  return openNote(prefix, 'failoverPaused');
}

function openNote<K extends keyof ClusterRecord>(prefix: string, field: K): Note<NonNullable<ClusterRecord[K]>> {
  const write = (value?: ClusterRecord[K]) => {
    changeRecord(prefix, { [field]: value });
  };
  return { read: () => readRecord(recordPath(projectDirectory, prefix))[field] ?? undefined, write, forget: write };
}


/** Only where the guards have just found nothing in the way: what is unknown to Terraform from now on is of this deploy. */
export function beginFirstDeploy(prefix: string, root = projectDirectory): void {
  const attempt = currentAttempt(readRecord(recordPath(root, prefix)).firstDeploy);
  changeRecord(prefix, { firstDeploy: { attempt, finished: false }, unmanaged: [] }, root);
}

/** The servers are a cluster now. One that is older than this record has none. */
export function finishFirstDeploy(prefix: string, root = projectDirectory): void {
  const { firstDeploy } = readRecord(recordPath(root, prefix));
  if (firstDeploy !== undefined) changeRecord(prefix, { firstDeploy: { ...firstDeploy, finished: true } }, root);
}

/** Whether a first deploy of this checkout has begun, and the servers have not become a cluster. */
export function isFirstDeployUnfinished(prefix: string, root = projectDirectory): boolean {
  return readRecord(recordPath(root, prefix)).firstDeploy?.finished === false;
}


/** Remember settings of cluster `prefix` beside those that are remembered already: loadSettings finds them, until the cluster is destroyed. */
export function rememberSettings(prefix: string, settings: Partial<ClusterSettings>): void {
  const path = rememberedSettingsPath(projectDirectory, prefix);
  const before = JSON.parse(readTextFile(path) ?? '{}') as Partial<ClusterSettings>;
  writePrivateFile(path, `${JSON.stringify({ ...before, ...settings })}\n`);
}

export function forgetSettings(prefix: string): void {
  rmSync(rememberedSettingsPath(projectDirectory, prefix), { force: true });
}
