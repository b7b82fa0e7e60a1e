/** Catalog runs after the cluster has formed. It makes the roles and databases as declared. */
import { decodeCatalog } from '../../cluster/catalog.js';
import { readHookCall, readHookDeclaration } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { readProtection } from '../lib/protection.js';
import { openReport } from '../lib/report.js';
import { withDeployedLive } from '../access/open.js';
import { applyCatalog } from '../catalog/apply.js';

await main(async () => {
  const { cluster } = readHookCall('catalog', process.env);
  const declared = decodeCatalog(readHookDeclaration(process.env));
  await withDeployedLive(cluster, async (live) => {
    const mayDrop =
      declared.drop.length > 0 &&
      !cluster.protectData &&
      (await readProtection(cluster.prefix, live.docker)).held.length === 0;
    await applyCatalog(declared, live, openReport(), !mayDrop);
  });
  return 0;
});
