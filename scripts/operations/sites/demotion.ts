/** The source's side of a planned promotion (safety.md R46). Each step can be interrupted and repeated. */
import { commandName } from '../../../base/commands.mjs';
import { containerName } from '../../../cluster/topology.js';
import { answeringObjects } from '../../access/docker.js';
import { askState } from '../../access/node-state.js';
import type { Live } from '../../access/open.js';
import { openWatch, readExistingCluster } from '../../access/read.js';
import { updateServerRecord } from '../../access/server-records.js';
import { readSite, siteRecord, writeSite, type Demotion } from '../../access/site.js';
import { primaryOf, type ClusterView } from '../../access/view.js';
import { awaitPrimary, findPrimary } from '../../catalog/session.js';
import { messageOf, unlessRefusal, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import type { Archive } from '../../state/archives.js';
import { problemsOfMembers, votersOf } from '../../status/health.js';
import { askArchives } from '../backups/archive-record.js';
import { archiveNow } from '../backups/make-backup.js';
import { demotionFile, putBeside } from '../backups/store-files.js';
import { storePasswords } from '../backups/stored-passwords.js';
import { awaitMigrations } from '../clients/await-migrations.js';
import { settle } from '../shared/settle.js';
import { electionOf, endOf } from './end-of-wal.js';
import { causesOf, onEach, runStep, type Results } from './node-steps.js';
import { makeRestartpoints } from './restartpoints.js';
import { recordGap } from './undo-gap.js';

export interface WalPosition {
  readonly timeline: number;
  readonly lsn: string;
}

/** The end of the source's WAL. */
export interface Demoted extends WalPosition {
  /** False if the demotion is of another promotion. */
  readonly isOwn: boolean;
}

/** The promotion that a request is about. */
export interface Asker {
  readonly id: string;
  readonly target: string;
  /** The one that the target follows. */
  readonly archive: string;
}

interface Server {
  readonly id: number;
  readonly container: string;
}

/** Milliseconds. */
const deadlines = { checkpoint: 600_000, start: 120_000 };

export class Source {
  /** As check() has found it. */
  #before: { readonly view: ClusterView; readonly archive: Archive } | undefined;

  constructor(
    private readonly live: Live,
    private readonly report: Report,
  ) {}

  /** @returns whether its demotion has begun @throws UserError if it cannot be demoted; nothing was changed */
  async check(asker: Asker): Promise<boolean> {
    const { live } = this;
    const view = await readExistingCluster(live);
    const isBegun = (await this.#demotionFor(asker)) !== undefined;
    const problems = isBegun ? [] : problemsOfMembers(view);
    if (problems.length > 0) throw new UserError(`cluster ${live.prefix} is not healthy: ${problems.join('; ')}`);
    const archive = await this.#archive();
    if (archive.name !== asker.archive)
      throw new UserError(
        `cluster ${live.prefix} writes to archive ${archive.name}, but its standby cluster ${asker.target} follows ${asker.archive}, and so would not get the newest commits; run ${commandName('follow')} for cluster ${asker.target} to switch it to the archive in use, then promote it again`,
      );
    this.#before = { view, archive };
    if (primaryOf(view) !== undefined) await this.#expectDemotable(view);
    if (!isBegun) await this.#awaitMigrations(view);
    return isBegun;
  }

  #checked() {
    if (this.#before === undefined) throw new Error('the demotion was not checked');
    return this.#before;
  }

  async #expectDemotable({ nodes }: ClusterView): Promise<void> {
    const { live } = this;
    const running = nodes.filter(({ docker }) => docker.status === 'running');
    await Promise.all(running.map(async ({ container }) => runStep(container, ['demotion', 'check'], live.docker)));
    const query = await awaitPrimary(live);
    const slots = await query<{ name: string }>(
      "select slot_name as name from pg_replication_slots where slot_type = 'logical' and not temporary order by 1",
    );
    if (slots.length > 0)
      throw new UserError(
        `cluster ${live.prefix} has logical slots (${slots.map(({ name }) => name).join(', ')}), which no archive carries; let their consumers ` +
          'read to the end, drop the slots, and make them again after the promotion',
      );
    await storePasswords(live.prefix, live.docker, this.report);
  }

  /** A demotion that has begun must not wait: the primary may have no standby left to confirm a commit. */
  async #awaitMigrations(view: ClusterView): Promise<void> {
    const { live, report } = this;
    const primary = primaryOf(view);
    const left = `cluster ${live.prefix} was not demoted`;
    if (primary !== undefined) await awaitMigrations(live, { primary, report, left });
  }

  /** Call check() first. What is written and archived now need not be in the pause. */
  async flush(): Promise<void> {
    const { view } = this.#checked();
    const query = await awaitPrimary(this.live);
    await query('checkpoint', { deadline: deadlines.checkpoint });
    if ((await archiveNow(this.live, this.report)) === undefined)
      throw new UserError(`no server of cluster ${this.live.prefix} accepts writes; run this again when one does`);
    // last, because a restartpoint needs the replay of that checkpoint
    await makeRestartpoints(standbysOf(view), this.live.docker);
  }

  /** Call check() first. @param from what every server of the target has @returns the end of its WAL, which is archived */
  async demote({ asker, from }: { readonly asker: Asker; readonly from: WalPosition }): Promise<Demoted> {
    const { prefix, docker } = this.live;
    const { view, archive } = this.#checked();
    const { id, target } = asker;
    const begun = await this.#demotionFor(asker);
    // again, because the target may have taken long to catch up
    if (begun === undefined) await this.#awaitMigrations(view);
    const demotion = begun ?? { id, target, voters: votersOf(view) };
    await writeSite(prefix, docker, { demotion });
    // the standbys first, so that none is promoted
    const standbys = await this.#stop(standbysOf(view), demotion);
    const isPrimary = (server: Server) => server.id === primaryOf(view)?.id;
    const primary = await this.#stop(view.nodes.filter(isPrimary), demotion);
    const last = endOf([...primary.done, ...standbys.done], demotion);
    if (last === undefined)
      throw new UserError(
        `the demotion of cluster ${prefix} is not finished: it needs a majority of the servers to stop with all their data, ` +
          `and too few are known to have done so (${causesOf([...primary.failed, ...standbys.failed]) || 'servers have lost their data'})`,
      );
    const { container, ...end } = last;
    const { lsn } = end;
    await writeSite(prefix, docker, { demotion: { ...demotion, end } });
    const [timeline] = await Promise.all([
      runStep(container, ['demotion', 'archive', String(from.timeline), from.lsn, lsn], docker),
      putBeside(archive, demotionFile(archive, target), { container, docker }),
    ]);
    return { timeline: Number(timeline), lsn, isOwn: demotion.id === id };
  }

  /** The target accepts writes. A server that was silent at the demotion gets its mark now, if it answers. */
  async confirm({ id, promotedAt }: { readonly id: string; readonly promotedAt: number }): Promise<void> {
    const { prefix, docker } = this.live;
    const { demotion } = await readSite(prefix, docker);
    if (demotion?.id !== id) return;
    await writeSite(prefix, docker, { demotion: { ...demotion, promotedAt } });
    const { containers } = await answeringObjects(prefix, docker);
    await this.#stop(containers, demotion);
  }

  async #stop<One extends Pick<Server, 'container'>>(
    servers: readonly One[],
    { target }: Demotion,
  ): Promise<Results<One, string>> {
    return onEach(servers, async ({ container }) => runStep(container, ['demotion', 'stop', target], this.live.docker));
  }

  /** Only after the target has durably refused. @returns false if it was not demoted any more */
  async lift(asker: Asker): Promise<boolean> {
    const { live, report } = this;
    const { prefix, docker, clock } = live;
    const demotion = await this.#demotionFor(asker);
    if (demotion !== undefined && demotion.id !== asker.id) throw anotherPromotion(prefix, demotion);
    if (demotion !== undefined) await this.#unmark(demotion);
    // an interrupted demotion may have written its record on only a minority, and an interrupted undo removed it there
    await updateServerRecord(prefix, docker, siteRecord, async (site) =>
      Promise.resolve({ ...site, demotion: undefined }),
    );
    const view = await report.step(`cluster ${prefix} accepts writes`, async (progress) =>
      settle(openWatch(live, clock), clock, progress),
    );
    // last, because a store that fails must not keep the cluster from being deployed
    const archive = await this.#archive();
    const container = primaryOf(view)?.container ?? '';
    await putBeside(archive, demotionFile(archive, undefined), { container, docker }).catch((error: unknown) => {
      throw new UserError(
        `cluster ${prefix} accepts writes, but its archive might still record the demotion, ` +
          `and a restore would then be refused: ${messageOf(error)}; run this again`,
      );
    });
    return demotion !== undefined;
  }

  async #unmark(demotion: Demotion): Promise<void> {
    const { prefix, docker } = this.live;
    const { containers } = await docker.objects(prefix);
    const ids = new Set([...demotion.voters, ...containers.map(({ node }) => node)]);
    const servers = [...ids].map((id) => ({ id, container: containerName(prefix, id) }));
    const positions = await onEach(servers, async ({ container }) => runStep(container, ['position'], docker));
    if (positions.failed.length > 0)
      throw new UserError(`every server of cluster ${prefix} has to answer: ${causesOf(positions.failed)}`);
    const lift = async ({ container }: Server) => runStep(container, ['demotion', 'lift'], docker);
    const { electors, others, late } = electionOf(positions.done, demotion);
    await this.#keepFromElection([...others, ...late], demotion);
    await Promise.all(electors.map(lift));
    const [newest] = electors;
    if (newest !== undefined) await this.#awaitStart(newest);
    for (const group of [others, late].filter(({ length }) => length > 0)) {
      // a paused failover, or an elector that fails, needs them
      await awaitPrimary(this.live).catch(unlessRefusal);
      await Promise.all(group.map(lift));
    }
    // before the end is forgotten, so that an interrupted undo finds the gap again
    await this.#reportGap(demotion);
  }

  /** It only warns, because the others can elect without that server. */
  async #awaitStart({ container }: Server): Promise<void> {
    const { docker, clock } = this.live;
    const runs = async () => {
      const answer = await askState(docker, container, deadlines.start);
      return answer.asked && answer.state.phase === 'running' ? found(true) : notYet('it does not run yet');
    };
    try {
      await waitUntil(`${container} to start`, runs, { deadline: deadlines.start, fix: 'read its log', clock });
    } catch (error) {
      unlessRefusal(error);
      this.report.note(`warning: ${messageOf(error)}. The undo goes on without it`);
    }
  }

  /** One that was silent at the demotion has no mark. A failure puts only the archive at risk, so the source does not stay down for it. */
  async #keepFromElection(servers: readonly Server[], demotion: Demotion): Promise<void> {
    const { live, report } = this;
    if ((await findPrimary(live)) !== undefined) return;
    const { failed } = await this.#stop(servers, demotion);
    if (failed.length > 0)
      report.note(`warning: not every server has stopped before the election (${causesOf(failed)})`);
  }

  /** It only warns without a primary, because a cluster that counts as demoted cannot be repaired. */
  async #reportGap({ end, target }: Demotion): Promise<void> {
    if (end === undefined) return;
    const { live, report } = this;
    const advice = `Run ${commandName('backup')} for cluster ${live.prefix}, then ${commandName('follow', '--again')} for cluster ${target}`;
    try {
      if (await recordGap(end, live))
        report.note(
          `warning: the primary has more WAL than the demotion has archived, which counts as a gap in the archive. ${advice}`,
        );
    } catch (error) {
      unlessRefusal(error);
      report.note(`warning: the archive may have a gap that the status does not name (${messageOf(error)}). ${advice}`);
    }
  }

  /**
   * It has another id if the target has lost its data since. That one may have accepted writes, so its demotion is only completed.
   *
   * @throws UserError if the cluster follows another, or is demoted for another target
   */
  async #demotionFor({ target }: Asker): Promise<Demotion | undefined> {
    const { prefix, docker } = this.live;
    const { following, demotion } = await readSite(prefix, docker);
    if (following !== undefined)
      throw new UserError(`cluster ${prefix} is a standby itself, of cluster ${following.source}`);
    if (demotion === undefined || demotion.target === target) return demotion;
    throw anotherPromotion(prefix, demotion);
  }

  async #archive(): Promise<Archive> {
    const { prefix, docker } = this.live;
    const [archive, ...others] = (await askArchives({ prefix, docker })).used;
    if (archive !== undefined && others.every(({ name }) => name === archive.name)) return archive;
    throw new UserError(
      `the servers of cluster ${prefix} have no backups, or write to different archives, so a standby cluster cannot get all their commits; deploy cluster ${prefix} with the setting backup`,
    );
  }
}

/** Every server if none accepts writes. */
function standbysOf(view: ClusterView): Server[] {
  return view.nodes.filter(({ id }) => id !== primaryOf(view)?.id);
}

function anotherPromotion(prefix: string, { target }: Demotion): UserError {
  return new UserError(
    `cluster ${prefix} is demoted by another promotion, that of cluster ${target}, and only that cluster can finish or undo it. ` +
      `If that cluster is lost, deploy it again, and run ${commandName('promote')} for it`,
  );
}
