/** What a deploy and `start` do for a standby cluster. Neither ever gives up data that is no copy, or promotes. */
import { randomUUID } from 'node:crypto';
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { Docker } from '../../access/docker.js';
import { isPassive, readSite, readSiteIfKnown, writeSite, type Site } from '../../access/site.js';
import { systemClock } from '../../lib/clock.js';
import type { Report } from '../../lib/report.js';
import type { RollingUpdateLock } from '../../lib/rolling-update-lock.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { describeHolder } from '../members/departure-tools.js';
import { awaitAnswer } from '../shared/node-commands.js';
import { runsAsDeclared } from '../members/bootstrap.js';
import type { Run } from '../shared/step.js';
import { pendingSource } from './rules.js';
import type { Tools } from '../shared/tools.js';

/** Milliseconds. A server may have much WAL to replay before it serves again. */
const deadlines = { replaced: 3_600_000, lock: 9 * 3_600_000 };

/** For Join, in place of the bootstrap. @returns whether the cluster is passive from now on */
export async function beginSite(cluster: HookCluster, docker: Docker, report: Report): Promise<boolean> {
  const { prefix, standbyOf, nodes } = cluster;
  if (standbyOf !== undefined) await Promise.all(nodes.map(async ({ container }) => awaitAnswer(container, docker)));
  const site = await (standbyOf === undefined ? readSiteIfKnown : readSite)(prefix, docker);
  // the bootstrap would wait for such a server to stream
  if (isPromoted(site)) await (await import('./latecomers.js')).endFollowing(cluster, docker, report);
  if (standbyOf === undefined) return false;
  const archive = await pendingSource(cluster, site, docker);
  if (archive === undefined) return isPassive(site);
  await writeSite(prefix, docker, { following: { source: standbyOf.cluster, archive, copy: randomUUID() } });
  return true;
}

function isPromoted(site: Site): boolean {
  return !isPassive(site) && site.promotion?.donor !== undefined;
}

/** False if reconcileSite() has nothing to do. A server that streams as a member follows no source any more. */
export function isSiteDue({ cluster, site = {}, seen }: Run): boolean {
  if (!isPromoted(site)) return site.following !== undefined && cluster.standbyOf !== undefined;
  return (site.promotion?.latecomers ?? []).length > 0 || !runsAsDeclared(cluster, seen.view);
}

/** The reconciler's step. Its modules are loaded only for a cluster that has a part among sites. */
export async function reconcileSite(run: Run): Promise<void> {
  const { cluster, catalog, site = {}, docker, report } = run;
  const { standbyOf } = cluster;
  const { following } = site;
  if (isPromoted(site)) await (await import('./latecomers.js')).admitLatecomers(run);
  if (following === undefined || standbyOf === undefined) return;
  const [{ followSource }, { sourceStore }] = await Promise.all([
    import('./followers.js'),
    import('./source-archive.js'),
  ]);
  const standby = { ...cluster, standbyOf };
  if (following.source !== standbyOf.cluster)
    report.note(
      `warning: this cluster still follows cluster ${following.source} until ${commandName('follow', '--again')} has run`,
    );
  // a deploy may bring other keys of the store, or its new place
  const isDeclared = run.storedBy === undefined && following.source === standbyOf.cluster;
  const archive = isDeclared
    ? { ...following.archive, s3: sourceStore(standby, following.archive) }
    : following.archive;
  await writeSite(cluster.prefix, docker, { ...site, following: { ...following, archive } });
  await followSource(standby, { ...following, archive }, { catalog }, run);
}

interface Replaced {
  readonly node: number;
  readonly container: string;
}

/** For Roll: one server after the other, so that reads go on. */
export async function awaitTurn({ node, container }: Replaced, lock: RollingUpdateLock, report: Report): Promise<void> {
  const take = async () => {
    const holder = lock.take({ node, container, what: 'is replaced' }, deadlines.replaced);
    const isTaken = holder === undefined || holder.node === node;
    return Promise.resolve(isTaken ? found(true) : notYet(describeHolder(holder, container, Date.now())));
  };
  const wait = { deadline: deadlines.lock, every: 300, fix: `${container} keeps running`, clock: systemClock };
  await report.step(`${container} holds the rolling-update lock`, async (progress) =>
    waitUntil('the rolling-update lock', take, { ...wait, progress }),
  );
}

/** For Check. A new volume gets its source from a later hook. */
export async function endTurn({ node, container }: Replaced, lock: RollingUpdateLock, tools: Tools): Promise<void> {
  try {
    if ((await awaitAnswer(container, tools.docker)).follow !== undefined) {
      const { awaitFollower } = await import('./followers.js');
      await tools.report.step(`${container} serves reads`, async (progress) =>
        awaitFollower(container, { ...tools, progress }),
      );
    }
  } catch (error) {
    lock.update(node, { what: 'was replaced,', failed: error instanceof Error ? error.message : String(error) });
    throw error;
  }
  lock.release(node);
}
