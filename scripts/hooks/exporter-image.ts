/** Exporter-image runs before the exporter is created, and builds its image. */
import { main } from '../lib/command.js';
import { openReport } from '../lib/report.js';
import { $ } from '../lib/shell.js';
import { buildCompanionImage } from '../operations/deploy/build-image.js';

await main(async () => {
  await buildCompanionImage('exporter', { $, report: openReport() });
  return 0;
});
