/** The fence that stops a source after a forced promotion, and taking it back (safety.md R50). images/server/node/sites/fence.sh reads it. */
import { createHash, randomBytes } from 'node:crypto';
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { withoutLost } from '../../../cluster/hosts.js';
import { answeringObjects } from '../../access/docker.js';
import { askState } from '../../access/node-state.js';
import type { Live } from '../../access/open.js';
import { openWatch, readExistingCluster } from '../../access/read.js';
import { readServerRecords } from '../../access/server-records.js';
import { readSiteIfKnown } from '../../access/site.js';
import { primaryOf } from '../../access/view.js';
import { isRefusal, unlessRefusal, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { withCurrentKeys, type Archive } from '../../state/archives.js';
import { afterDemotion } from '../../status/standby.js';
import { askArchives } from '../backups/archive-record.js';
import { lastFollowed } from '../backups/followed-keys.js';
import { putBeside } from '../backups/store-files.js';
import { settle } from '../shared/settle.js';
import { causesOf, onEach, runStep } from './node-steps.js';

/** Milliseconds. The rest of a promotion waits for it. */
const storeDeadline = 20_000;

interface Tools {
  readonly live: Live;
  readonly report: Report;
}

/** @param id tells it from a fence that was taken back */
export function fenceText({ name, encryption }: Archive, target: string, id: string): string {
  const signed = ['fence', encryption, name, target, id].map((part) => `${part}\n`).join('');
  return `${target} ${id} ${createHash('sha512').update(signed).digest('hex').slice(0, 64)}\n`;
}

/** For a cluster that was promoted by force. @throws UserError unless it accepts writes, and the store has the fence */
export async function fenceSource(source: string, { backup }: HookCluster, { live, report }: Tools): Promise<void> {
  const { prefix, docker } = live;
  try {
    const followed = lastFollowed(await readServerRecords(prefix, docker), source);
    if (followed === undefined) throw new UserError('the servers do not have the key of its archive');
    const primary = primaryOf(await readExistingCluster(live, { askEntryPoint: false }));
    if (primary === undefined) throw new UserError(`no server of cluster ${prefix} accepts writes`);
    const archive = withCurrentKeys(followed, backup?.s3);
    const file = new Map([[`${archive.name}.fenced`, fenceText(archive, prefix, randomBytes(16).toString('hex'))]]);
    await putBeside(archive, file, { container: primary.container, docker }, storeDeadline);
    report.note(
      `The fence for cluster ${source} is in the store: it is a note that tells that cluster's servers to stop. ` +
        `A server stops within a minute if it backs up to archive ${archive.name}, ` +
        'reaches the store, and was deployed by 0.3.0 or later.',
    );
  } catch (error) {
    if (!isRefusal(error)) throw error;
    throw new UserError(
      `cluster ${source} might still accept writes, because the fence that tells it to stop is not confirmed to be in the backup store: ` +
        `${error.message}; ${commandName('promote', '--force', '--fence')} tries again`,
    );
  }
}

/**
 * Within a forced promotion. A store that fails must not keep the cluster from getting its backups and roles.
 *
 * @returns why the fence that was asked for is missing. The caller must fail with that once the promotion is finished
 */
export async function fenceIfAsked(
  { fence = false }: { readonly fence?: boolean },
  source: string,
  cluster: HookCluster,
  tools: Tools,
): Promise<string | undefined> {
  const { report } = tools;
  if (!fence) {
    report.note(
      `To tell cluster ${source} to stop, now or when it returns, run: ${commandName('promote', '--force', '--fence')}`,
    );
    return undefined;
  }
  try {
    await fenceSource(source, cluster, tools);
    return undefined;
  } catch (error) {
    if (!isRefusal(error)) throw error;
    // also now, because the rest of the promotion waits for a backup
    report.note(`warning: ${error.message}`);
    return error.message;
  }
}

/** The containers by what they say. `unknown` has those that do not run or answer. */
export async function findFenced({ prefix, docker }: Live) {
  const { containers, machines } = await answeringObjects(prefix, docker);
  const answers = await Promise.all(
    containers.map(async ({ container, status }) => {
      const answer = status === 'running' ? await askState(docker, container).catch(unlessRefusal) : undefined;
      return { container, state: answer?.asked === true ? answer.state : undefined };
    }),
  );
  return {
    fenced: answers.flatMap(({ container, state }) => (state?.fenced_by === undefined ? [] : container)),
    answering: answers.flatMap(({ container, state }) => (state === undefined ? [] : container)),
    unknown: [
      ...answers.flatMap(({ container, state }) => (state === undefined ? `${container} does not answer` : [])),
      ...withoutLost(machines).flatMap(({ problem }) => problem ?? []),
    ],
  };
}

/** For the fenced cluster, under its lock. The store comes first, or a server would read the fence again. @returns what to print */
export async function unfence(live: Live, report: Report): Promise<string> {
  const { prefix, docker, clock } = live;
  const { demotion } = await readSiteIfKnown(prefix, docker);
  if (demotion !== undefined)
    throw new UserError(
      `nothing was changed: cluster ${prefix} is demoted in favour of cluster ${demotion.target}; ${afterDemotion}`,
    );
  await report.step('the store has no fence', async () => withdrawFence(live));
  // only now, because a server may have read it until then
  const { fenced, unknown } = await findFenced(live);
  const lift = async ({ container }: { container: string }) => runStep(container, ['fence', 'lift'], docker);
  const { failed } = await onEach(
    fenced.map((container) => ({ container })),
    lift,
  );
  const causes = [...unknown, causesOf(failed)].filter(Boolean);
  if (causes.length > 0)
    throw new UserError(
      `the fence is out of the store, but some servers might still be fenced, and then stay stopped: ` +
        `${causes.join('; ')}. The other servers start. Run this again when every server answers`,
    );
  await report.step(`cluster ${prefix} accepts writes`, async (progress) =>
    settle(openWatch(live, clock), clock, progress),
  );
  return (
    `Cluster ${prefix} accepts writes, and is not fenced. If another cluster has taken over, ` +
    `it still accepts writes too: make sure that all clients write to only one of the two.`
  );
}

async function withdrawFence(live: Live): Promise<void> {
  const { prefix, docker } = live;
  const { answering } = await findFenced(live);
  const { used } = await askArchives({ prefix, docker, containers: answering });
  const archives = new Map(used.filter(({ s3 }) => s3 !== undefined).map((one) => [one.name, one]));
  const [container] = answering;
  if (container === undefined || archives.size === 0)
    throw new UserError(
      `nothing was changed: a fence is a file beside the cluster's backups in S3, and no running server of cluster ${prefix} has reported that it backs up to S3; if ${commandName('status')} shows servers that are stopped or do not answer, bring them back, then run this again`,
    );
  for (const archive of archives.values())
    await putBeside(archive, new Map([[`${archive.name}.fenced`, '\n']]), { container, docker });
}
