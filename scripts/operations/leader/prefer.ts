/** Gives the Raft group its preferred primaries, and has one of them lead at the end of a deploy. */
import { commandName } from '../../../base/commands.mjs';
import { preferredIds } from '../../../cluster/preferred-primary.js';
import type { Live } from '../../access/open.js';
import { preferenceOf, type Preference } from '../../access/preference.js';
import { readExistingCluster } from '../../access/read.js';
import { readServerRecords } from '../../access/server-records.js';
import { primaryOf, whyBusy, type ClusterView } from '../../access/view.js';
import { isRefusal, messageOf, UserError } from '../../lib/errors.js';
import { nestedReport, type Report } from '../../lib/report.js';
import { problemOf, problemsOf } from '../../status/health.js';
import { waitForLeader } from '../../status/wait-for-leader.js';
import { declarationRecord } from '../../access/declaration-record.js';
import { MigrationError } from '../clients/await-migrations.js';
import type { Run } from '../shared/step.js';
import { switchover } from './switchover.js';

/** Milliseconds. */
const deadline = 20_000;

/** False if the last view shows that preferPrimary() has nothing to do. */
export function isPreferenceDue({ cluster, healthy, seen }: Run): boolean {
  const [ids, view] = [preferredIds(cluster), healthy ?? seen.view];
  const primary = view && primaryOf(view);
  if (view === undefined || primary === undefined) return true;
  return isOutdated(ids, view) || (ids.length > 0 && !ids.includes(primary.id));
}

/** The reconciler's step. Every server has the declared image by then, and so understands the preference. */
export async function preferPrimary(run: Omit<Run, 'seen' | 'withNewLive'>): Promise<void> {
  const ids = preferredIds(run.cluster);
  await run.withLive(async (live) => {
    const view = run.healthy ?? (ids.length === 0 ? await readExistingCluster(live) : await readWithLeader(live));
    if (isOutdated(ids, view)) {
      run.healthy = undefined;
      await setPreference(ids, view, live);
    }
    const primary = primaryOf(view);
    if (primary === undefined || ids.length === 0 || ids.includes(primary.id)) return;
    run.healthy = undefined;
    await handOver(ids, live, run.report);
  });
}

/** For a new Raft group, whose log lacks it. */
export async function restorePreference(live: Live, view: ClusterView, report: Report): Promise<void> {
  if (preferenceIn(view) !== undefined) return;
  try {
    const applied = (await readServerRecords(live.prefix, live.docker)).get(declarationRecord);
    const ids = applied === undefined ? [] : preferredIds(applied.cluster);
    if (ids.length > 0) await setPreference(ids, view, live);
  } catch (error) {
    if (!isRefusal(error)) throw error;
    report.note(`warning: a preferredPrimary, if any, is not in force (${error.message}); run ${commandName('start')}`);
  }
}

async function readWithLeader(live: Live): Promise<ClusterView> {
  const look = async () => readExistingCluster(live);
  return (await waitForLeader(look, live.clock)) ?? look();
}

function preferenceIn(view: ClusterView): Preference | undefined {
  return [primaryOf(view), ...view.nodes].map(preferenceOf).find((preference) => preference !== undefined);
}

/** A rest stays while no preferred server is sound. The servers do not know of every problem, such as damaged pages. */
function isOutdated(ids: readonly number[], view: ClusterView): boolean {
  const { ids: present = [], rests = false, returns = 0 } = preferenceIn(view) ?? {};
  if (present.join() !== ids.join()) return true;
  return (rests || returns > 0) && ids.some((id) => problemOf(view, id) === undefined);
}

/** Also ends a rest and a back-off. @throws UserError */
async function setPreference(ids: readonly number[], view: ClusterView, { sql }: Live): Promise<void> {
  const primary = primaryOf(view);
  const fix = `see ${commandName('status')}, then run ${commandName('start')}`;
  if (sql === undefined || primary?.endpoint === undefined || whyBusy(primary) !== undefined)
    throw new UserError(`preferredPrimary was not applied, because no primary can be asked; ${fix}`);
  try {
    const question = { values: [ids.join()], deadline };
    await sql.query(primary.endpoint, "select pgraft_set_config('preferred_primary', $1)", question);
  } catch (error) {
    throw new UserError(`preferredPrimary was not applied: ${messageOf(error)}; ${fix}`);
  }
}

/** A switchover that is refused is no failure of the deploy: the servers make it when they can. */
async function handOver(ids: readonly number[], live: Live, report: Report): Promise<void> {
  const refusals = new Set<string>();
  const before = primaryOf(await readWithLeader(live))?.id;
  if (before !== undefined && ids.includes(before)) return;
  for (const id of ids) {
    try {
      await report.step(`server ${id}, the preferred primary, takes over`, async (progress) =>
        switchover(live, { to: String(id), report: nestedReport(progress) }),
      );
      return;
    } catch (error) {
      if (!isRefusal(error)) throw error;
      const view = await readWithLeader(live);
      const now = primaryOf(view)?.id;
      // the servers were faster
      if (now !== undefined && ids.includes(now) && problemsOf(view).length === 0) return;
      if (now !== before) throw error;
      if (error instanceof MigrationError) {
        report.note(
          `warning: the preferred primary does not lead yet: ${error.message}. After this command, the servers move leadership to it by themselves, which ends a migration that still runs`,
        );
        return;
      }
      refusals.add(error.message);
    }
  }
  report.note(`warning: the preferred primary does not lead yet: ${[...refusals].join('; ')}`);
}
