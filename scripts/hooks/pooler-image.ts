/** Pooler-image runs before the poolers are created, and builds their image. */
import { main } from '../lib/command.js';
import { openReport } from '../lib/report.js';
import { buildCompanionImage } from '../operations/deploy/build-image.js';
import { openEngines } from '../access/engines.js';

await main(async () => {
  await buildCompanionImage('pooler', { docker: openEngines(), report: openReport() });
  return 0;
});
