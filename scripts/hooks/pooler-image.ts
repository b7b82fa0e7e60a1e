/** Pooler-image runs before the poolers are created, and builds their image. */
import { main } from '../lib/command.js';
import { openReport } from '../lib/report.js';
import { $ } from '../lib/shell.js';
import { buildCompanionImage } from '../operations/deploy/build-image.js';

await main(async () => {
  await buildCompanionImage('pooler', { $, report: openReport() });
  return 0;
});
