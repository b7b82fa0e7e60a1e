/** What a store says to a deploy that would create empty data: its newest archive, and the used values of `beginEmpty`. */
import { createHash } from 'node:crypto';
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { Docker } from '../../access/docker.js';
import { storeScripts } from '../../access/image/store-scripts.js';
import { isRefusal } from '../../lib/errors.js';
import { currentArchive } from '../../state/archives.js';
import type { Tools } from '../shared/tools.js';
import { putBeside, runAtStore, type Store } from './store-files.js';

/** Milliseconds. */
const deadlines = { read: 120_000, write: 10_000 };

/** A primary goes on for a moment after the mark of a destroy. images/server/node/sites/site-notes.sh allows as long. */
const outlivedSeconds = 120;

export interface NewestArchive {
  readonly name: string;
  /** A destroy has marked it, and no cluster of this name has lived on since. */
  readonly isDestroyed: boolean;
  /** A cluster of this name has already been deployed with the declared value of `beginEmpty`. */
  readonly isConsentUsed: boolean;
}

/** It needs no archive's key. The image must be built. @returns undefined if there is none @throws UserError */
export async function readNewestArchive(
  cluster: HookCluster,
  store: Store,
  docker: Docker,
): Promise<NewestArchive | undefined> {
  const { prefix, server } = cluster;
  const place = { prefix, image: server.image, docker, access: 'ro', deadline: deadlines.read } as const;
  return newestArchiveIn(await runAtStore(store, storeScripts.newest(prefix), place), cluster);
}

/** @param listing the output of storeScripts.newest() */
function newestArchiveIn(
  listing: string,
  { prefix, beginEmpty }: Pick<HookCluster, 'prefix' | 'beginEmpty'>,
): NewestArchive | undefined {
  const entries = listing
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => line.split(' '))
    .map(([name = '', time, ending]) => ({ name, time: Number(time), ending }));
  const archive = entries.find(({ name }) => !name.includes('.'));
  if (archive === undefined) return undefined;
  const mark = entries.find(({ name }) => name === `${archive.name}.ended`);
  // An older archive counts too: the newest may be that of a rehearsal, beside which production has lived on.
  const lives = [archive, ...entries.filter(({ name }) => name.endsWith('.alive'))];
  return {
    name: archive.name,
    isDestroyed:
      archive.ending === 'destroyed' &&
      mark !== undefined &&
      lives.every(({ time }) => time <= mark.time + outlivedSeconds),
    isConsentUsed: beginEmpty !== undefined && entries.some(({ name }) => name === consentFile(prefix, beginEmpty)),
  };
}

/**
 * For a cluster that has formed. The Terraform state remembers a used value too, but a disaster may take the state along.
 * It only warns on failure, because the deploy may be an urgent one.
 */
export async function useUpBeginEmpty(
  { prefix, nodes, beginEmpty }: HookCluster,
  { docker, report }: Tools,
): Promise<void> {
  if (beginEmpty === undefined) return;
  const [archive, container] = [currentArchive(prefix), nodes[0]?.container];
  if (archive === undefined || container === undefined) return;
  try {
    const file = new Map([[consentFile(prefix, beginEmpty), '\n']]);
    await putBeside(archive, file, { container, docker }, deadlines.write);
  } catch (error) {
    if (!isRefusal(error)) throw error;
    report.note(
      `warning: the backup store has no note that the value of beginEmpty is used up (${error.message}); remove beginEmpty from the code, or it may act again after a loss`,
    );
  }
}

/** It is not named after an archive, so that it stays when old archives are removed. */
function consentFile(prefix: string, beginEmpty: string): string {
  return `${prefix}.${createHash('sha256').update(beginEmpty).digest('hex').slice(0, 16)}.begin-empty`;
}
