/** Ends the subscription on both sides. It can be repeated, and needs nothing that an earlier step has left. */
import { runSql } from '../../../access/programs.js';
import type { Import } from '../types.js';
import { subscriptionSql } from './control.js';
import { subscriptionName } from './names.js';
import { dropPublicationSql } from './publish.js';
import { dropSlotsSql } from './slots.js';

/** The cluster's half, which works without the old server. */
export async function dropSubscription(run: Pick<Import, 'id' | 'staging' | 'primary'>): Promise<void> {
  const name = subscriptionName(run);
  // without a slot's name, the subscription is dropped also if the cluster no longer reaches the old server
  await runSql(
    await run.primary(),
    `select exists (select from pg_database where datname = '${run.staging}' and datconnlimit <> -2 and datallowconn) as is_there \\gset
     \\if :is_there
       \\connect ${run.staging}
       select ${subscriptionSql(run)} is not null as is_subscribed \\gset
       \\if :is_subscribed
         begin;
         alter subscription ${name} disable;
         alter subscription ${name} set (slot_name = none);
         drop subscription ${name};
         commit;
       \\endif
     \\endif`,
  );
}

export async function endSubscription(run: Import): Promise<void> {
  await dropSubscription(run);
  // the publication goes before any replica identity is taken back, or the application's UPDATE would fail in between
  await runSql(
    run.workspace.old,
    `${dropSlotsSql(run)} set session_replication_role = replica; ${dropPublicationSql(run)}`,
  );
}
