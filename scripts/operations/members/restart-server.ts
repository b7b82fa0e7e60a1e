/** Restarts a server in its container, by the rules of a roll (S6, R20). Only one may run at a time. */
import { commandName } from '../../../base/commands.mjs';
import { positionOf } from '../../lib/lsn.js';
import { nestedReport, type Report } from '../../lib/report.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { problemsOfMembers, votersOf } from '../../status/health.js';
import type { Live } from '../../access/open.js';
import { notYetIn } from '../../status/outlook.js';
import { openWatch } from '../../access/read.js';
import { findNode, primaryOf, type ClusterView, type NodeView } from '../../access/view.js';
import { existing } from './departure-tools.js';
import { whyNotRestartable } from './roll-plan.js';
import { awaitMigrations } from '../clients/await-migrations.js';
import { spareStandby } from '../clients/hold-clients.js';
import { runNodeCommand } from '../shared/node-commands.js';
import { endPause, pauseFailover } from '../leader/pause.js';
import { switchover } from '../leader/switchover.js';

export interface RestartTools {
  readonly live: Live;
  readonly report: Report;
}

interface Restart {
  readonly id: number;
  readonly container: string;
  /** The settings that it is restarted for. */
  readonly settings: readonly string[];
  /** It is to take lowered limits, which the primary does without a switchover. */
  readonly lowers: boolean;
}

const deadline = 180_000;

/** Returns when the cluster is healthy again. @throws UserError when it is not, before or after */
export async function restartServer(
  { id, container, settings, lowers }: Restart,
  { live, report }: RestartTools,
): Promise<void> {
  const { docker, clock } = live;
  const watch = openWatch(live, clock);
  const look = async () => existing(await watch(), live.prefix);
  const fix = `fix that (${commandName('status')} tells more), then deploy again`;
  await report.step(`${container} is restarted for ${settings.join(', ')}`, async (progress) => {
    const wait = { deadline, fix, clock, progress };
    const healthy = async () => {
      const view = await look();
      const problems = problemsOfMembers(view);
      const members = view.members.map((member) => member.id);
      return problems.length === 0 ? found(view) : notYetIn(view, problems.join('; '), members);
    };
    const restartable = async () => {
      const result = await healthy();
      const reason = result.done ? whyNotRestartable(result.value, id) : undefined;
      return reason === undefined ? result : notYet(reason);
    };
    const view = await waitUntil(`a healthy cluster, before ${container} is restarted`, restartable, wait);
    const [node, primary] = [findNode(view, id), primaryOf(view)];
    if (node === undefined || primary === undefined) throw new Error(`a healthy cluster lacks ${container}`);
    const isInPlace = primary.id === id && (lowers || votersOf(view).length === 1);
    if (isInPlace) {
      // first, because a migration could begin during this wait
      await spareStandby(live, node);
      const left = `${container} was not restarted`;
      await awaitMigrations(live, { primary, report: nestedReport(progress), isRestart: true, left });
    }
    if (primary.id === id && lowers) {
      await pauseFailover(live, view);
      await runNodeCommand(container, ['lower'], { docker, fix });
    } else if (primary.id === id && votersOf(view).length > 1) {
      await switchover(live, { report: nestedReport(progress) });
    } else if (lowers) {
      // a standby keeps its limits until it has replayed the primary's change of them
      const replayed = async () => (hasReplayed(await look(), id, primary) ? found(true) : notYet('it lags'));
      await waitUntil(`${container} to replay the lowered limits`, replayed, wait);
    }
    if (!isInPlace) await spareStandby(live, node);
    await docker.stop([container]);
    await docker.start([container]);
    await endPause(live, await waitUntil(`${container} to be healthy`, healthy, wait));
  });
}

function hasReplayed(view: ClusterView, id: number, { postgres: primary }: NodeView): boolean {
  const standby = findNode(view, id)?.postgres;
  if (standby?.accepting !== true || !primary.accepting) return false;
  return positionOf(standby.replayedLsn) >= positionOf(primary.writtenLsn);
}
