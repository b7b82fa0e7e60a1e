/** Makes a backup or archives WAL on demand, and reports progress. */
import prettyMs from 'pretty-ms';
import { UserError } from '../lib/errors.js';
import type { Report } from '../lib/report.js';
import { noCancellation, unlessAborted } from '../lib/stoppable.js';
import { readInfo, type Backup } from '../status/backups.js';
import type { Live } from '../status/open.js';
import { readExistingCluster } from '../status/read.js';
import { sizeText } from '../status/format.js';
import { primaryOf } from '../status/view.js';

const day = 86_400_000;
const lookEvery = 1_000;

export interface MakeBackupOptions {
  /** Forces a full backup. @default - pgBackRest's choice */
  readonly full: boolean;
  readonly report: Report;
  readonly end?: AbortSignal;
}

/** @throws UserError when the backup fails */
export async function makeBackup(
  live: Live,
  { full, report, end = noCancellation.end }: MakeBackupOptions,
): Promise<Backup> {
  const container = await backupServer(live);
  return report.step(`${container} makes a backup`, async (progress) => {
    const { docker, clock } = live;
    const begun = clock.now();
    const command = ['pgraft-node', 'backup', ...(full ? ['full'] : [])];
    const making = docker.exec(container, command, { deadline: day });
    const tell = async () => {
      const { underWay } = await readBackupsOf(live, container);
      if (underWay !== undefined && underWay.copied > 0) progress(progressText(underWay, clock.now() - begun));
    };
    await unlessAborted(
      end,
      whileWaiting(making, async () => {
        await tell().catch(() => undefined);
        await clock.sleep(lookEvery);
      }),
    );
    const outcome = await making;
    if (!outcome.ok) throw new UserError(`${container}: ${outcome.problem.replace(/^.*pgraft-node: /, '')}`);
    const newest = (await readBackupsOf(live, container)).made.at(-1);
    if (newest === undefined) throw new UserError(`${container} has made a backup, and the store does not have it`);
    return newest;
  });
}

/** Repeats `meanwhile` until `work` settles. */
async function whileWaiting(work: Promise<unknown>, meanwhile: () => Promise<void>): Promise<void> {
  const ended = work.then(
    () => true,
    () => true,
  );
  while (!(await Promise.race([ended, meanwhile().then(() => false)])));
}

/** The primary's container, which makes and lists the backups. @throws UserError when there is no primary */
export async function backupServer(live: Live): Promise<string> {
  const primary = primaryOf(await readExistingCluster(live, { askEntryPoint: false }));
  if (primary === undefined)
    throw new UserError('no server accepts writes, and only the primary makes backups; npm run status tells why');
  return primary.container;
}

/** @throws UserError when the cluster has no backups, or the store does not answer */
export async function readBackupsOf({ docker }: Live, container: string) {
  const outcome = await docker.exec(container, ['pgraft-node', 'backups'], { deadline: 60_000 });
  if (!outcome.ok) throw new UserError(outcome.problem.replace(/^.*pgraft-node: /, ''));
  return readInfo(outcome.stdout);
}

/** `1.2 GiB of 3.4 GiB, 120.0 MiB a second, 20s left`. */
export function progressText(
  { size, copied }: { readonly size: number; readonly copied: number },
  took: number,
): string {
  const rate = copied / (took / 1000);
  const left = prettyMs(((size - copied) / rate) * 1000, { secondsDecimalDigits: 0 });
  return `${sizeText(copied)} of ${sizeText(size)}, ${sizeText(Math.round(rate))} a second, ${left} left`;
}
