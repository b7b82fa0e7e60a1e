/** Pooler-image runs before the poolers are created, and builds their image. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { openReport } from '../lib/report.js';
import { expectTried } from '../operations/checks/expect-tried.js';
import { buildCompanionImage } from '../operations/deploy/build-image.js';
import { openEngines } from '../access/engines.js';
import { withPoolersLocked } from '../operations/clients/resume-poolers.js';

await main(async () => {
  const { cluster } = readHookCall('pooler-image', process.env);
  // a new machine gets nothing before it is checked
  if (cluster.machines !== undefined) await expectTried(cluster);
  const build = async () => buildCompanionImage('pooler', { docker: openEngines(), report: openReport() });
  // the hooks of all machines run at once, and the first does the work
  await (cluster.machines === undefined ? build() : withPoolersLocked(cluster.prefix, build));
  return 0;
});
