/** Protect runs after the cluster has formed. It turns the protection of its volumes on or off, as declared. */
import { main } from '../lib/command.js';
import { reconcileHook } from '../operations/reconcile/reconcile.js';

await main(async () => {
  await reconcileHook('protect');
  return 0;
});
