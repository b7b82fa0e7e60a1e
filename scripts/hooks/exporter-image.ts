/** Exporter-image runs before the exporter is created, and builds its image. */
import { main } from '../lib/command.js';
import { openReport } from '../lib/report.js';
import { buildCompanionImage } from '../operations/deploy/build-image.js';
import { openEngines } from '../access/engines.js';

await main(async () => {
  await buildCompanionImage('exporter', { docker: openEngines(), report: openReport() });
  return 0;
});
