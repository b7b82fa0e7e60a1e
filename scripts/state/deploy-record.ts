/** Reads and writes the local record of a cluster (see cluster/cluster-record.ts) and its remembered settings. */
import { dirname } from 'node:path';
import { currentAttempt, readRecord, recordPath, type ClusterRecord } from '../../cluster/cluster-record.js';
import { hookBeginEmptyVariable, type HookCluster } from '../../cluster/hook-input.js';
import { hostsOf, isActive } from '../../cluster/hosts.js';
import { rememberedSettingsPath } from '../../cluster/settings/load.js';
import type { Remembered } from '../../cluster/settings/page-port.js';
import { readTextFile } from '../../base/text-file.mjs';
import { projectDirectory, removePrivateFile, writePrivateFile } from '../lib/paths.js';
import { ownerOfRun } from '../lib/rolling-update-lock.js';
import { forgetFormerRecord } from '../migrations/former-files.js';

/** Empty if there is none. @throws SettingsError when it is damaged */
export function readLocalRecord(prefix: string, root = projectDirectory): ClusterRecord {
  return readRecord(recordPath(root, prefix));
}

/**
 * Merge `changes` into the record; an undefined value removes its field.
 *
 * This needs no lock: hooks that run concurrently write the same field or none, so no update is lost.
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
  forgetFormerRecord(dirname(path));
}

export function forgetRecord(prefix: string, root = projectDirectory): void {
  const path = recordPath(root, prefix);
  // first, because without the record they would be read again
  forgetFormerRecord(dirname(path));
  removePrivateFile(path);
}

/** Whether the first deploy, or one by npm start, has begun and not succeeded. */
export function isDeployUnfinished(prefix: string, root = projectDirectory): boolean {
  const { unfinished, firstDeploy } = readLocalRecord(prefix, root);
  return unfinished === true || firstDeploy?.finished === false;
}

/** Whether checkAndPrepareDeploy() has passed in this run of Terraform. */
export function hasPassedInThisRun(prefix: string): boolean {
  const { tried } = readLocalRecord(prefix);
  const { pid, started } = ownerOfRun();
  return tried?.run?.pid === pid && tried.run.started === started && tried.problem === undefined;
}

/** Call only right after the guards have passed: any unmanaged object that appears later belongs to this deploy. */
export function beginFirstDeploy(prefix: string, root = projectDirectory): void {
  const attempt = currentAttempt(readLocalRecord(prefix, root).firstDeploy);
  const consent = hasBeginEmptyFlag(prefix, root) && { beginsEmpty: true as const };
  changeRecord(prefix, { firstDeploy: { attempt, finished: false, ...consent } }, root);
}

/** Whether `start --begin-empty` runs this deploy, or has begun the first deploy that this one resumes. */
export function hasBeginEmptyFlag(prefix: string, root = projectDirectory): boolean {
  const isResumed = readLocalRecord(prefix, root).firstDeploy?.beginsEmpty === true;
  return isResumed || process.env[hookBeginEmptyVariable] === prefix;
}

/** Call before any server gets the secrets. From then on, a resumed first deploy is no new attempt. */
export function beginJoining(prefix: string, root = projectDirectory): void {
  const { firstDeploy } = readLocalRecord(prefix, root);
  if (firstDeploy?.finished === false) changeRecord(prefix, { firstDeploy: { ...firstDeploy, joins: true } }, root);
}

/** Record that the cluster has formed. A cluster that predates the record has no first deploy to finish. */
export function finishFirstDeploy(prefix: string, root = projectDirectory): void {
  const { firstDeploy } = readLocalRecord(prefix, root);
  const finished = firstDeploy && { attempt: firstDeploy.attempt, finished: true };
  changeRecord(prefix, { firstDeploy: finished, restore: undefined }, root);
}

/**
 * Record the machines, so that commands find them. Call it once they have passed the checks. One that leaves or is lost
 * stays on record until `settled`, and never comes back: no hook runs when its line is deleted.
 */
export function recordMachines(
  { prefix, machines, firewall, ownStack }: Pick<HookCluster, 'prefix' | 'machines' | 'firewall' | 'ownStack'>,
  { settled = false, root = projectDirectory } = {},
): void {
  const { hosts: before = {} } = readLocalRecord(prefix, root);
  const kept = machines?.filter((machine) => isActive(machine) || (!settled && machine.id in before));
  changeRecord(prefix, { hosts: kept && hostsOf(kept), firewall: ownStack ? undefined : firewall }, root);
}

/** Whether this checkout has begun a first deploy whose cluster has not formed yet. */
export function isFirstDeployUnfinished(prefix: string, root = projectDirectory): boolean {
  return readLocalRecord(prefix, root).firstDeploy?.finished === false;
}

/** Whether the next deploy is a new attempt at the first one. Guard then runs again, and removes what a killed one has left. */
export function isNewAttempt(prefix: string): boolean {
  const { firstDeploy } = readLocalRecord(prefix);
  return firstDeploy?.finished === false && firstDeploy.joins !== true;
}

/**
 * Remember settings that were given to a command. loadSettings() applies them until the cluster is destroyed.
 * An undefined value is forgotten. No empty file is left, because it would make the cluster look standalone.
 */
export function rememberSettings(prefix: string, settings: Remembered): void {
  const path = rememberedSettingsPath(projectDirectory, prefix);
  const before = JSON.parse(readTextFile(path) ?? '{}') as Remembered;
  const text = JSON.stringify({ ...before, ...settings });
  if (text === '{}') removePrivateFile(path);
  else writePrivateFile(path, `${text}\n`);
}

export function forgetSettings(prefix: string): void {
  removePrivateFile(rememberedSettingsPath(projectDirectory, prefix));
}
