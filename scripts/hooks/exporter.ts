/** Exporter runs after the cluster has formed. It gives the exporter the server addresses and a login. */
import { main } from '../lib/command.js';
import { reconcileHook } from '../operations/reconcile/reconcile.js';

await main(async () => {
  await reconcileHook('exporter');
  return 0;
});
