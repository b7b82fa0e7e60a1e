/** The verification before and after an upgrade. */
import type { Live } from '../../access/open.js';
import { outcomeOf } from '../../access/verification.js';
import { noCancellation } from '../../lib/cancellation.js';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { loadOf } from '../../verify/load.js';
import { detailLines } from '../../verify/summary.js';
import { verifyCluster } from '../../verify/verify-cluster.js';
import { throttledReport } from '../members/expect-agreement.js';

/** @throws UserError with the findings */
export async function expectVerified(live: Live, report: Report): Promise<void> {
  await report.step('the servers hold the same, intact data', async (progress) => {
    const nested = { ...throttledReport(progress), note: progress };
    const result = await verifyCluster(live, { report: nested, end: noCancellation.end, load: loadOf({}) });
    if (outcomeOf(result) === 'passed') return;
    const details = detailLines(result).map((line) => `    ${line}`);
    throw new UserError(['the verification of the data has not passed', ...details].join('\n'));
  });
}
