/**
 * Keeps a deploy from promoting a server with wrong data, or from removing the only one with the right data.
 *
 * The servers are compared if one still has an image that could leave them different, or if they disagreed at the last
 * verification. The first hook of a deploy does the work, and the others use its result.
 */
import { noCancellation } from '../../lib/cancellation.js';
import { UserError } from '../../lib/errors.js';
import { nestedReport, type Report } from '../../lib/report.js';
import { ownerOfRun } from '../../lib/rolling-update-lock.js';
import { withStepLock } from '../../lib/step-lock.js';
import type { Live } from '../../access/open.js';
import { readExistingCluster } from '../../access/read.js';
import { newestTerm } from '../../access/view.js';
import { costOfComparison, whyCompared } from '../../verify/comparison.js';
import { loadOf } from '../../verify/load.js';
import { mayShareWal } from '../../migrations/older-images.js';
import { readVerification } from '../../access/verification-record.js';
import { disagreementsOf, type Verification } from '../../access/verification.js';
import { detailLines } from '../../verify/summary.js';
import { verifyCluster } from '../../verify/verify-cluster.js';
import { isServing } from './roll-plan.js';

/** Milliseconds that a comparison may take. It reads all data, and each of its statements has a deadline of its own. */
export const comparisonLimit = 24 * 3_600_000;
const progressEvery = 5_000;
const skipVariable = 'PGRAFT_SKIP_VERIFY';

export interface Departure {
  /** The containers of the declared servers. */
  readonly declared: readonly string[];
  /** The id of a server whose container is replaced. If it is down, that moves no leadership and may be its cure. */
  readonly replaced?: number | undefined;
}

/** @throws UserError when the servers differ, or could not be compared completely */
export async function expectAgreement(live: Live, report: Report, { declared, replaced }: Departure): Promise<void> {
  if (process.env[skipVariable] === 'true') return;
  const check = async () => {
    const objects = await live.docker.objects(live.prefix);
    const view = await readExistingCluster(live, { objects });
    if (view.members.length === 1 || (replaced !== undefined && !isServing(view, replaced))) return;
    const last = await readVerification(live, view);
    if (whyCompared(objects.containers, last) === undefined) return;
    const { pid, started } = ownerOfRun();
    const deploy = `${pid} ${started}`;
    // only an election leads to a rewind
    if (last?.deploy === deploy && last.term === newestTerm(view)) {
      refuseUnlessAgreed(last, declared);
      return;
    }
    const load = loadOf({});
    report.note(`The servers are compared first. That reads ${await costOfComparison(live, view, load)}.`);
    await report.step('the servers hold the same data', async (progress) => {
      const repairsWal = mayShareWal(objects.containers);
      const options = {
        report: { ...throttledReport(progress), note: progress },
        end: noCancellation.end,
        load,
        deploy,
        repairsWal,
      };
      refuseUnlessAgreed(await verifyCluster(live, options), declared);
    });
  };
  await withStepLock(live.prefix, 'verify', check, comparisonLimit / 1000);
}

/**
 * Damage that all servers share is no reason to stop: no choice of the primary makes it worse. Nor is a server that is
 * down and being removed, unless it was seen to differ.
 */
export function refuseUnlessAgreed(result: Verification, declared: readonly string[]): void {
  const differ = disagreementsOf(result).length > 0;
  if (!differ && !result.gaps.some(({ server, check }) => check !== undefined || declared.includes(server))) return;
  const what = differ ? 'do not hold the same data' : 'could not be compared completely';
  const next = differ
    ? 'Then deploy again.'
    : `Fix that and deploy again. ${skipVariable}=true deploys without comparing.`;
  const details = [...detailLines(result), next].map((line) => `    ${line}`);
  throw new UserError([`the servers ${what}, so the deploy stops before leadership moves`, ...details].join('\n'));
}

export function throttledReport(progress: (line: string) => void): Report {
  let shown = performance.now();
  return nestedReport((line) => {
    if (performance.now() - shown < progressEvery) return;
    shown = performance.now();
    progress(`waiting for the comparison of the servers: ${line}`);
  });
}
