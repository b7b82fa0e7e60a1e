/** The archive that a restore reads. The command and restoreFrom both ask here, so neither takes older data for the latest. */
import { commandName } from '../../../base/commands.mjs';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { existedAt, readArchives, withCurrentKeys, type Archive } from '../../state/archives.js';
import { UserError } from '../../lib/errors.js';
import { endsOf } from '../../state/lineage.js';
import type { RecoveryTarget } from './recovery-target.js';
import type { Docker } from '../../access/docker.js';
import { forkText } from './archive-fork.js';
import { askArchives } from './archive-record.js';
import { locateArchive, type LocateOptions } from './locate-archive.js';
import { keyAdvice } from './missing-key.js';
import { chooseArchive } from './restore.js';
import { openStores, readLastCommit, type StoreContent } from './store-files.js';
import { declaredStore, isOfStore, unsealArchives } from './unseal-archives.js';

type Cluster = Pick<ClusterSettings, 'prefix' | 'backup'>;

/** Milliseconds for which servers may write to an archive after the next one got its name, by another clock. */
const overlap = 3_600_000;

export interface SelectOptions extends LocateOptions {
  readonly moment: RecoveryTarget;
  /** The user's choice of an archive. */
  readonly from: string | undefined;
  /** What the user writes that as. */
  readonly option: string;
  /** The restored cluster takes the place of this one, which has no data. */
  readonly isLost: boolean;
  readonly docker: Docker;
}

export interface SelectedArchive {
  readonly archive: Archive;
  /** Its newest WAL before the restore. @default - not known */
  readonly lastSegment?: string | undefined;
}

/** @throws UserError when there is none, its key is missing, or the archives fork; InterruptedError */
export async function selectArchive(cluster: Cluster, options: SelectOptions): Promise<SelectedArchive> {
  const { prefix, backup } = cluster;
  const { moment, from, option, isLost, docker, report } = options;
  const read = openStores(prefix, options);
  await unsealArchives(cluster, { read, report });
  const guess = await locateArchive(await chooseArchive({ docker }, cluster, { from, moment, read }), cluster, options);
  const isChosen = from !== undefined || (moment.kind !== 'latest' && moment.kind !== 'time');
  if (!isLost && (isChosen || (await askArchives({ prefix, docker })).used.some(({ name }) => name === guess.name)))
    return { archive: guess };
  const warn = (error: unknown): StoreContent => {
    if (!isOfStore(error)) throw error;
    report.note(`warning: later archives may be overlooked: ${error.message}`);
    return { archives: [], sealed: [], demoted: new Map(), upgrades: [] };
  };
  const own = await read(guess).catch((error: unknown) => {
    // only the store knows whether a lost cluster was demoted
    if (isChosen && !(isLost && guess.s3 !== undefined)) return warn(error);
    throw error;
  });
  // backups may have gone to another store since this copy of backups.json
  const readDeclared = async () => (backup === undefined || isChosen ? own : read(declaredStore(prefix, backup)));
  const declared = await readDeclared().catch(warn);
  const stored = new Map([...declared.archives, ...own.archives].map((one) => [one.name, one]));
  if (isLost) refuseDemoted(prefix, [...stored.keys()], new Map([...declared.demoted, ...own.demoted]));
  const selected = (archive: Archive) => ({ archive, lastSegment: stored.get(archive.name)?.lastSegment });
  if (isChosen) return selected(guess);

  const existed = ({ name }: Pick<Archive, 'name'>) => moment.kind !== 'time' || existedAt(name, new Date(moment.at));
  // the guess counts even if the store lacks it, so that a lost archive is an error and not a step back
  const ends = endsOf([...(stored.has(guess.name) ? [] : [{ name: guess.name }]), ...stored.values()].filter(existed));
  if (ends.length > 1) throw await forkError(ends, cluster, options);
  const [end = guess.name] = ends;
  const isUnlinked = stored.has(end) && stored.get(end)?.continues === undefined;
  const earlier = readArchives(prefix).findLast(({ name }) => name < end && stored.has(name))?.name;
  if (isUnlinked && earlier !== undefined && (await hasOutlived(earlier, end, cluster, options)))
    throw await forkError([earlier, end], cluster, options);
  if (end === guess.name) return selected(guess);
  const archive = await locateKnown(end, cluster, options);
  if (archive !== undefined) return selected(archive);
  const sealed = [...own.sealed, ...declared.sealed];
  throw new UserError(
    `the store has a newer archive, ${end}, whose key ${keyAdvice(prefix, end, { sealed })}, ` +
      `or accept the older data by giving ${guess.name} as ${option}`,
  );
}

/** Whichever archive is chosen, the restored cluster would accept writes beside the one that took over (R46). */
function refuseDemoted(prefix: string, names: readonly string[], demoted: StoreContent['demoted']): void {
  const target = demoted.get(names.toSorted().at(-1) ?? '');
  if (target === undefined) return;
  throw new UserError(
    `cluster ${prefix} is demoted in favour of cluster ${target}, ` +
      `so a restore must not make it accept writes again; deploy it with standbyOf instead of restoring it, ` +
      `or restore its data under another name with ${commandName('restore', '--as')}`,
  );
}

async function locateKnown(name: string, cluster: Cluster, options: LocateOptions): Promise<Archive | undefined> {
  const known = readArchives(cluster.prefix).find((one) => one.name === name);
  return known && locateArchive(withCurrentKeys(known, cluster.backup?.s3), cluster, options);
}

/** Whether `earlier` got commits long after `later` began. A release recorded no links, and its rehearsal began an archive. */
async function hasOutlived(earlier: string, later: string, cluster: Cluster, options: SelectOptions): Promise<boolean> {
  try {
    const archive = await locateKnown(earlier, cluster, options);
    const time = Date.parse((archive && (await readLastCommit(archive, cluster.prefix, options))) ?? '');
    return !Number.isNaN(time) && existedAt(later, new Date(time - overlap));
  } catch (error) {
    if (!isOfStore(error)) throw error;
    options.report.note(`warning: archive ${earlier} may have later commits than ${later}: ${error.message}`);
    return false;
  }
}

async function forkError(ends: readonly string[], cluster: Cluster, options: SelectOptions): Promise<UserError> {
  const describe = async (name: string) => {
    const archive = await locateKnown(name, cluster, options);
    if (archive === undefined) return 'its key is not known here';
    const time = await readLastCommit(archive, cluster.prefix, options);
    return time === undefined ? 'no commit in its newest WAL' : `last commit ${time}`;
  };
  const lines = await Promise.all(
    ends.map(async (name) => {
      const text = await describe(name).catch((error: unknown) => {
        if (isOfStore(error)) return `cannot be read (${error.message})`;
        throw error;
      });
      return `${name}: ${text}`;
    }),
  );
  // npm start takes only indented lines for the rest of a hook's error
  return new UserError(
    [`${forkText(cluster.prefix)}; give one of these as ${options.option}:`, ...lines].join('\n       '),
  );
}
