/** Pooler runs after the cluster has formed. It gives PgBouncer the server addresses and a way to check passwords. */
import { main } from '../lib/command.js';
import { reconcileHook } from '../operations/reconcile/reconcile.js';

await main(async () => {
  await reconcileHook('pooler');
  return 0;
});
