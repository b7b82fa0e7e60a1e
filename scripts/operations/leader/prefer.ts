/** Gives the Raft group its preferred primaries, and has one of them lead at the end of a deploy. */
import { commandName } from '../../../base/commands.mjs';
import { preferredIds } from '../../../cluster/preferred-primary.js';
import type { Live } from '../../access/open.js';
import { preferenceOf } from '../../access/preference.js';
import { readExistingCluster } from '../../access/read.js';
import { readServerRecords } from '../../access/server-records.js';
import { primaryOf, whyBusy, type ClusterView } from '../../access/view.js';
import { InterruptedError, messageOf, UserError } from '../../lib/errors.js';
import { nestedReport, type Report } from '../../lib/report.js';
import { waitForLeader } from '../../status/wait-for-leader.js';
import { declarationRecord } from '../reconcile/declaration.js';
import type { Run } from '../reconcile/step.js';
import { switchover } from './switchover.js';

/** Milliseconds. */
const deadline = 20_000;

/** The reconciler's step. Every server has the declared image by then, and so understands the preference. */
export async function preferPrimary(run: Run): Promise<void> {
  const ids = preferredIds(run.cluster);
  // Version runs whenever the setting is removed, so other clusters need to be read only once
  if (ids.length === 0 && run.hook === 'join') return;
  await run.withLive(async (live) => {
    const view = run.healthy ?? (await settledView(live, ids));
    if (await setPreference(ids, view, live)) run.healthy = undefined;
    const primary = primaryOf(view);
    if (primary === undefined || ids.length === 0 || ids.includes(primary.id)) return;
    run.healthy = undefined;
    await handOver(ids, live, run.report);
  });
}

/** For a new Raft group, whose log lacks it. */
export async function restorePreference(live: Live, report: Report): Promise<void> {
  try {
    const applied = (await readServerRecords(live.prefix, live.docker)).get(declarationRecord);
    const ids = applied === undefined ? [] : preferredIds(applied.cluster);
    if (ids.length > 0) await setPreference(ids, await readExistingCluster(live), live);
  } catch (error) {
    if (!isFailure(error)) throw error;
    report.note(`warning: a preferredPrimary, if any, is not in force (${error.message}); run ${commandName('start')}`);
  }
}

async function settledView(live: Live, ids: readonly number[]): Promise<ClusterView> {
  const look = async () => readExistingCluster(live);
  return (ids.length === 0 ? undefined : await waitForLeader(look, live.clock)) ?? look();
}

/** Also ends a rest and a back-off. @returns whether anything had to change @throws UserError */
async function setPreference(ids: readonly number[], view: ClusterView, { sql }: Live): Promise<boolean> {
  const primary = primaryOf(view);
  const known = [primary, ...view.nodes].map(preferenceOf).find((preference) => preference !== undefined);
  const { ids: present = [], rests = false, returns = 0 } = known ?? {};
  const value = ids.join(',');
  if (present.join(',') === value && !rests && returns === 0) return false;
  const fix = `see ${commandName('status')}, then run ${commandName('start')}`;
  if (sql === undefined || primary?.endpoint === undefined || whyBusy(primary) !== undefined)
    throw new UserError(`preferredPrimary was not applied, because no primary can be asked; ${fix}`);
  try {
    await sql.query(primary.endpoint, "select pgraft_set_config('preferred_primary', $1)", {
      values: [value],
      deadline,
    });
  } catch (error) {
    throw new UserError(`preferredPrimary was not applied: ${messageOf(error)}; ${fix}`);
  }
  return true;
}

/** A switchover that is refused is no failure of the deploy: the servers make it when they can. */
async function handOver(ids: readonly number[], live: Live, report: Report): Promise<void> {
  const refusals: string[] = [];
  const before = primaryOf(await readExistingCluster(live));
  if (before !== undefined && ids.includes(before.id)) return;
  for (const id of ids) {
    try {
      await report.step(`server ${id}, the preferred primary, takes over`, async (progress) =>
        switchover(live, { to: String(id), report: nestedReport(progress) }),
      );
      return;
    } catch (error) {
      if (!isFailure(error) || primaryOf(await readExistingCluster(live))?.id !== before?.id) throw error;
      refusals.push(error.message);
    }
  }
  report.note(`warning: the preferred primary does not lead yet: ${[...new Set(refusals)].join('; ')}`);
}

function isFailure(error: unknown): error is UserError {
  return error instanceof UserError && !(error instanceof InterruptedError);
}
