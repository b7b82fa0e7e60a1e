/** Restores a backup in a temporary container and reports progress. */
import prettyMs from 'pretty-ms';
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { restoringLabel } from '../../../cluster/topology.js';
import type { Archive } from '../../state/archives.js';
import { UserError } from '../../lib/errors.js';
import { recoveryTargetLine, type RecoveryTarget } from './recovery-target.js';
import type { Report } from '../../lib/report.js';
import { readInfoAndVersion } from '../../status/backups.js';
import type { Backups } from '../../access/view-details.js';
import { noCancellation } from '../../lib/cancellation.js';
import { openDocker, type Docker } from '../../access/docker.js';
import { answeringEngines } from '../../access/engines.js';
import { volumeDirectory } from '../../access/image/paths.js';
import { sizeText } from '../../status/format.js';
import { archiveLines, wayToStore } from './backup-settings.js';

export interface RestoreDataOptions {
  readonly archive: Archive;
  /** The cluster that made the backups. */
  readonly prefix: string;
  readonly moment: RecoveryTarget;
  /** The image and environment of that cluster's servers. */
  readonly server: Pick<HookCluster['server'], 'image' | 'environment'>;
  /** Volume that receives the data. @default - the data is checked and discarded */
  readonly volume?: string;
  /** The restore runs on its first engine. @default - that of the first server */
  readonly docker?: Docker;
  /** The result of archiveNow(). Only it shows that the newest segments are missing. @default - there is no primary */
  readonly archived?: number | undefined;
  /** Accepts data that ends before WAL that is missing or damaged. @default false */
  readonly allowPartial?: boolean | undefined;
  /** The data is for a copy under another name, which has lost no slot, and is held back for makeHarmless(). @default false */
  readonly isCopy?: boolean;
  /** What to do if the archive lacks commits. @default - that of the command restore, or of a rehearsal without a volume */
  readonly shortfallFix?: string | undefined;
  readonly report: Report;
  readonly end: AbortSignal;
}

type ListOptions = Pick<RestoreDataOptions, 'archive' | 'prefix' | 'server' | 'end'>;

export interface RestoredData {
  readonly bytes: number;
  /** Time of the last replayed commit, in PostgreSQL's format; empty when no commit followed the backup. */
  readonly lastCommit: string;
  /** The logical slots that the data knew, with their databases. @default - none */
  readonly slots?: string | undefined;
}

/** Milliseconds between progress lines. */
const progressInterval = 2_000;
const restoreFix = `Repair the store and try again, or add --allow-partial to ${commandName('restore')}, which gives up the later commits.`;
export const rehearsalFix = `${commandName('backup')} makes a backup that has the later commits.`;

/** @throws UserError when the restore fails, or stops short of what the archive holds; InterruptedError */
export async function restoreData(options: RestoreDataOptions): Promise<RestoredData> {
  const { archive, prefix, moment, server, volume, archived, allowPartial = false, report, end } = options;
  const environment = server.environment.filter((variable) =>
    /^PGRAFT_(PRELOAD_LIBRARIES|MAX_COPY_RATE)=/.test(variable),
  );
  const values = new Map<string, string>();
  const lines = [
    ...archiveLines(archive),
    recoveryTargetLine(moment),
    ...(volume === undefined ? ['check=yes'] : []),
    ...(archived === undefined ? [] : [`archived=${archived}`]),
    ...(allowPartial ? ['partial=yes'] : []),
    ...(options.isCopy === true ? ['beside=yes'] : []),
  ];
  const { docker = openDocker() } = options;
  const { engine, network, volumes } = await wayToStore(archive, { prefix, docker, access: 'ro' });
  const container = {
    image: server.image,
    command: ['restore'] as const,
    network,
    volumes: volume === undefined ? volumes : [...volumes, `${volume}:${volumeDirectory}`],
    labels: volume === undefined ? [] : [`${restoringLabel}=${volume}`],
    environment,
  };
  await report.step(
    volume === undefined ? 'the backup is restored and checked' : 'the backup is restored',
    async (progress) => {
      let begun = performance.now();
      let reportedAt = begun;
      const reportProgress = (line: string) => {
        if (performance.now() - reportedAt < progressInterval) return;
        reportedAt = performance.now();
        progress(line);
      };
      const onLine = (line: string) => {
        const [, key = '', value = ''] = /^(\w+)=(.*)$/.exec(line) ?? [];
        values.set(key, value);
        if (key === 'copied')
          reportProgress(copiedText(Number(value), Number(values.get('copied_bytes')), performance.now() - begun));
        if (key === 'skipped') report.note(`warning: ${value}; an earlier backup is used`);
        if (key === 'again') progress(`restores once more, up to the start of DROP DATABASE ${value}`);
        // the search for a restore point may copy another backup after this replay
        if (key === 'replaying') begun = performance.now();
        if (key === 'replaying' && value !== '')
          reportProgress(`replays the WAL after the backup, now at segment ${value}`);
      };
      await engine
        .followContainer(container, { input: lines.map((line) => `${line}\n`).join(''), onLine, end })
        .catch((error: unknown) => {
          if (end.aborted || allowPartial || !values.has('shortfall') || !(error instanceof UserError)) throw error;
          throw new UserError(
            `${error.message}\n${options.shortfallFix ?? (volume === undefined ? rehearsalFix : restoreFix)}`,
          );
        });
    },
  );
  for (const warning of warningsOf(values)) report.note(`warning: ${warning}`);
  const slots = values.get('slots');
  return {
    bytes: Number(values.get('size') ?? 0),
    lastCommit: values.get('last_commit') ?? '',
    ...(slots && { slots }),
  };
}

function warningsOf(values: ReadonlyMap<string, string>): string[] {
  const [shortfall, invalid] = [values.get('shortfall'), values.get('invalid')];
  return [
    ...(shortfall ? [`the restore is partial: ${shortfall}`] : []),
    ...(values.get('reached') === 'no'
      ? ['the archived WAL ends before that time. Either the cluster was idle, or later commits are missing']
      : []),
    ...(invalid ? [`DROP DATABASE had begun by then for ${invalid}; only an earlier time brings that data back`] : []),
  ];
}

/** Lists an archive's backups without a running cluster. @throws UserError when it cannot be read; InterruptedError */
export async function listArchive(options: ListOptions): Promise<Backups & { readonly version?: number | undefined }> {
  return readInfoAndVersion(await askArchiveInfo(options));
}

/** The JSON of `pgbackrest info`. @throws UserError when the archive cannot be read; InterruptedError */
export async function askArchiveInfo({ archive, prefix, server, end }: ListOptions): Promise<string> {
  const docker = await answeringEngines(openDocker());
  return (await askStore('list-archive', archive, { prefix, server, end }, docker)).join('\n');
}

/** The lines that a command of pgraft-node prints about the store of `archive`. @throws UserError; InterruptedError */
export async function askStore(
  command: 'list-archive' | 'list-passwords',
  archive: Archive,
  { prefix, server, end = noCancellation.end }: Pick<ListOptions, 'prefix' | 'server'> & { readonly end?: AbortSignal },
  docker: Docker,
): Promise<string[]> {
  const lines: string[] = [];
  const { engine, ...store } = await wayToStore(archive, { prefix, docker, access: 'ro' });
  const input = archiveLines(archive).join('\n');
  const reader = { ...store, image: server.image, command: [command] as const };
  await engine.followContainer(reader, { input, onLine: (line) => lines.push(line), end });
  return lines.filter((line) => line !== '');
}

export function restoredText({ bytes, lastCommit, slots }: RestoredData): string {
  const again =
    slots === undefined
      ? ''
      : `; a restore brings back no logical slot, so make these again for their consumers: ${slots}`;
  return `${sizeText(bytes)} restored${lastCommit === '' ? '' : `; the last commit in it is of ${lastCommit}`}${again}`;
}

/** `25 % of the backup copied, 100.0 MiB so far, 50.0 MiB a second, 6s left`. */
export function copiedText(percent: number, bytes: number, took: number): string {
  const left =
    percent === 0 ? '' : `, ${prettyMs((took / percent) * (100 - percent), { secondsDecimalDigits: 0 })} left`;
  return `${percent} % of the backup copied, ${sizeText(bytes)} so far, ${sizeText(Math.round(bytes / (took / 1000)))} a second${left}`;
}
