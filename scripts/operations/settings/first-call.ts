/**
 * Tells what has become of the first call of a new heartbeat URL. A receiver that was never called may raise no alarm, so
 * a mistyped URL would otherwise go unnoticed. It only reads: a call of ours would claim that the cluster is well.
 */
import { commandName } from '../../../base/commands.mjs';
import type { Live } from '../../access/open.js';
import { readExistingCluster } from '../../access/read.js';
import { InterruptedError, isRefusal, messageOf } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { readCallOutcome, type CallOutcome } from '../../status/heartbeat.js';
import { standbyOf } from '../../status/standby.js';
import type { Run } from '../shared/step.js';

/** A server checks every 15 s, and waits 5 s for the other servers and 10 s for the receiver. */
const deadline = 40_000;
const queryDeadline = 5_000;

type Calling = Pick<Run, 'cluster' | 'report' | 'withLive'>;

/** Only warns if no call arrives: the cluster is as declared, and the deploy may be urgent. */
export async function reportFirstCall({ cluster, report, withLive }: Calling): Promise<void> {
  const outcome = await withLive(async (live) => awaitOutcome(live, report)).catch(unknownAfter);
  const [reasons, status] = [outcome.reasons.join('; '), commandName('status')];
  const risk = 'The receiver may raise no alarm before its first call';
  const lines = {
    arrived: '✓ the first call of the heartbeat has arrived',
    failed: `warning: the first call of the heartbeat has failed: ${reasons}. ${risk}, so ${fixFor(cluster)}`,
    withheld: `warning: no call of the heartbeat is due yet: ${reasons}. ${risk}, so check later with ${status} that the calls have begun`,
    unknown: `warning: it is not known whether the first call of the heartbeat has arrived: ${reasons}. ${risk}, so check with ${status} that the calls have begun`,
  };
  report.note(lines[outcome.kind]);
}

/** For a URL that is not new, without waiting. The deploy that has sent it may have failed before its first call. */
export async function warnOfFailedCall({ cluster, report, withLive }: Calling): Promise<void> {
  const look = async (live: Live) =>
    live.sql && readCallOutcome(live.sql, await readExistingCluster(live), queryDeadline);
  const outcome = await withLive(look).catch(unknownAfter);
  if (outcome?.kind === 'failed')
    report.note(
      `warning: the last call of the heartbeat has failed: ${outcome.reasons.join('; ')}; ${fixFor(cluster)}`,
    );
}

function fixFor({ heartbeat = '' }: Calling['cluster']): string {
  return `check the URL in ${heartbeat}, and that the servers can reach it`;
}

function unknownAfter(error: unknown): CallOutcome {
  if (error instanceof InterruptedError) throw error;
  return { kind: 'unknown', reasons: [messageOf(error)] };
}

/** A reason to withhold the call may end with the next check, so only the last one is told. */
async function awaitOutcome(live: Live, report: Report): Promise<CallOutcome> {
  let last: CallOutcome | undefined;
  const probe = async () => {
    const view = await readExistingCluster(live);
    if (standbyOf(view)?.role === 'demoted')
      return found<CallOutcome>({ kind: 'withheld', reasons: ['the cluster is demoted or fenced'] });
    if (live.sql === undefined) return notYet('no server answers');
    last = await readCallOutcome(live.sql, view, queryDeadline);
    return last.kind === 'arrived' || last.kind === 'failed' ? found(last) : notYet(last.reasons.join('; '));
  };
  // indented like the progress of a step, whose title would have to tell the outcome in advance
  const progress = (line: string) => {
    report.note(`  ${line}`);
  };
  const options = { deadline, every: 2_000, fix: 'the deploy goes on', clock: live.clock, progress };
  return waitUntil('the first call of the heartbeat', probe, options).catch((error: unknown) => {
    if (last === undefined || !isRefusal(error)) throw error;
    return last;
  });
}
