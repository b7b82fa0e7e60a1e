/** Checks the list of status/takeover.ts for a promotion, and has the servers measure it between promotions. */
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { backupsDirectory } from '../../../cluster/topology.js';
import { ofNode, runIn } from '../../access/image/client.js';
import type { Live } from '../../access/open.js';
import { readExistingCluster } from '../../access/read.js';
import type { Following } from '../../access/site.js';
import type { ClusterView } from '../../access/view.js';
import type { TakeoverFacts } from '../../access/view-details.js';
import { isRefusal, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { storeOf } from '../../state/archives.js';
import { readMissing } from '../../status/dependencies.js';
import { readTakeover } from '../../status/read-takeover.js';
import { followFactsOf } from '../../status/standby.js';
import { storeLacks, takeoverProblems, takeoverRemarks } from '../../status/takeover.js';
import { readAll, uncheckedRemarks } from '../../status/unchecked.js';
import { archiveLines } from '../backups/backup-settings.js';
import type { Run } from '../shared/step.js';

interface Candidate {
  readonly cluster: HookCluster;
  readonly following: Following;
  readonly live: Live;
  readonly report: Report;
}

/** Milliseconds. Clients have no site while a forced promotion waits. */
const deadlines = { planned: 60_000, forced: 10_000, measure: 120_000 };

/** Call it once the servers have caught up. It warns of the lesser lacks. @throws UserError */
export async function expectReady(candidate: Candidate): Promise<void> {
  const view = await readReadiness(candidate, 'planned');
  const unread = (view.unchecked ?? []).filter(({ detail }) => detail === 'missing');
  expectNone([...takeoverProblems(view), ...uncheckedRemarks({ ...view, unchecked: unread }, [])], candidate);
  warn(warningsOf(view), candidate.report);
}

/** The refusal that no WAL decides. Call it before the catch-up, which uses a delay up and ends readers. @throws UserError */
export async function expectOwnStore(candidate: Candidate): Promise<void> {
  const trials = candidate.cluster.nodes.map(async ({ container }) =>
    storeLacks({ backups: await tryOwnStore(container, candidate, deadlines.planned) }),
  );
  expectNone([...new Set((await Promise.all(trials)).flat())], candidate);
}

function expectNone(refusals: readonly string[], { cluster, following }: Candidate): void {
  if (refusals.length > 0)
    throw new UserError(
      `cluster ${cluster.prefix} cannot take over, so cluster ${following.source} was not demoted: ${refusals.join('; ')}`,
    );
}

/** For `--force`, which nothing on the list stops. */
export async function warnOfLacks(candidate: Candidate): Promise<void> {
  try {
    const view = await readReadiness(candidate, 'forced');
    warn([...takeoverProblems(view), ...warningsOf(view)], candidate.report);
  } catch (error) {
    if (!isRefusal(error)) throw error;
    warn([`it is not known what the cluster lacks to take over: ${error.message}`], candidate.report);
  }
}

function warningsOf(view: ClusterView): string[] {
  return [...takeoverRemarks(view, []), ...uncheckedRemarks(view, [])];
}

function warn(sentences: readonly string[], report: Report): void {
  for (const sentence of sentences) report.note(`warning: ${sentence}`);
}

/** Unlike the status it reads all databases, and tries the store now, with the keys and files that this command has. */
async function readReadiness(candidate: Candidate, kind: 'planned' | 'forced'): Promise<ClusterView> {
  const { live } = candidate;
  const view = await readExistingCluster(live, { entryPointDeadline: deadlines[kind] });
  const serving = view.nodes.filter((node) => followFactsOf(node)?.replayed !== undefined);
  const [reader] = serving;
  if (reader === undefined)
    throw new UserError(`no server of ${view.prefix} serves reads; see ${commandName('status')}`);
  const [details, trials] = await Promise.all([
    readAll(kind === 'planned', {
      missing: async (_, onUnknown) =>
        readMissing(live.docker, reader.container, deadlines[kind], onUnknown.bind(undefined, reader.id), 'all'),
      takeover: async (...asking) => readTakeover(live.docker, view, ...asking),
    }),
    Promise.all(
      serving.map(async ({ id, container }) => ({
        id,
        backups: await tryOwnStore(container, candidate, deadlines[kind]),
      })),
    ),
  ]);
  const measured = (id: number) => details.takeover?.find((one) => one.id === id) ?? { limits: [], logins: [] };
  return { ...view, ...details, takeover: trials.map((trial) => ({ ...measured(trial.id), ...trial })) };
}

async function tryOwnStore(
  container: string,
  { cluster, following, live }: Candidate,
  deadline: number,
): Promise<NonNullable<TakeoverFacts['backups']>> {
  try {
    const input = ownStoreLines(cluster, following)?.join('\n');
    if (input === undefined) return 'undeclared';
    const { ok, cause, timedOut } = await runIn(live.docker, container, ofNode('try-backups'), { input, deadline });
    if (ok) return 'usable';
    return { problem: timedOut === true ? `the backup store has not answered within ${deadline / 1000} s` : cause };
  } catch (error) {
    if (!isRefusal(error)) throw error;
    return { problem: error.message };
  }
}

/** For a trial beside the cluster's future archive. Undefined without `backup`. @throws UserError as storeOf() */
function ownStoreLines({ prefix, backup }: HookCluster, { archive }: Following): string[] | undefined {
  if (backup === undefined) return undefined;
  // in a volume, a path of its own would leave an empty directory
  if (backup.s3 === undefined) return [`repo1-path=${backupsDirectory}`];
  const lines = archiveLines({ name: `${prefix}-trial`, encryption: '', s3: storeOf(backup.s3, archive) });
  return lines.filter((line) => !line.startsWith('repo1-cipher-'));
}

/** The step of the reconciler. A server that misses it shows in the status, and must not fail a deploy that repairs it. */
export async function measureTakeover({ cluster, docker }: Run, following: Following): Promise<void> {
  const options = { input: measuredStore(cluster, following), deadline: deadlines.measure };
  await Promise.all(
    cluster.nodes.map(async ({ container }) => runIn(docker, container, ofNode('takeover', 'measure'), options)),
  );
}

/** Empty if this checkout lacks a file or the keys: the servers then keep what they have. */
function measuredStore(cluster: HookCluster, following: Following): string {
  // the servers add the present keys of the source's archive, if that has any
  const isInherited = (line: string) => line.startsWith('repo1-s3-key') && Boolean(following.archive.s3?.key);
  try {
    return (ownStoreLines(cluster, following) ?? ['none']).filter((line) => !isInherited(line)).join('\n');
  } catch (error) {
    if (!isRefusal(error)) throw error;
    return '';
  }
}
