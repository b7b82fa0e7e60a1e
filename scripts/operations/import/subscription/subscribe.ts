/** Makes the staging database follow the old one. Each step reads what exists, so the same steps resume and repair. */
import { runSql } from '../../../access/programs.js';
import { analyzeCopy } from '../load/copy.js';
import type { Import } from '../types.js';
import { copyAgain, createSubscription, updateAddress } from './control.js';
import { catchUp } from './follow.js';
import { expectOwn, readSlots, readSubscription } from './progress.js';
import { publishTables } from './publish.js';
import { expectSameSchema } from './schema.js';
import { createSlot, dropSlotsSql, noteSlotNames } from './slots.js';

/** The staging database has the schema, and the user has agreed to the replica identities. */
export async function subscribe(run: Import): Promise<void> {
  await run.report.step('the copy subscribes to the old database', async (progress) => {
    const staging = await run.primary(run.staging);
    const existing = await readSubscription(run, staging);
    if (existing !== undefined) expectOwn(existing);
    await expectSameSchema(run);
    const added = await publishTables(run, progress);
    if (existing === undefined) {
      // slots without their subscription have a position that no longer belongs to the rows here
      await runSql(run.workspace.old, dropSlotsSql(run));
      await createSubscription(run, staging);
    } else await updateAddress(run, staging);

    if ((await readSlots(run)).confirmed !== null) {
      // the application has dropped these tables, and created them again
      if (added.length > 0) await copyAgain(run, staging, added);
      return;
    }
    if (existing !== undefined) run.report.note('The subscription has no usable slot, so all tables are copied again.');
    // the slot comes last: while it is missing, a repeated command takes these steps again
    await copyAgain(run, staging);
    await runSql(run.workspace.old, dropSlotsSql(run));
    const { slotName } = existing ?? (await readSubscription(run, staging)) ?? {};
    if (slotName === undefined) throw new Error('the new subscription was not found');
    await noteSlotNames(run, slotName);
    progress('waiting for the transactions that are open on the old server');
    await createSlot(run);
  });
  await run.report.step('all tables are copied', async (progress) => catchUp(run, { progress }));
  await analyzeCopy(run);
}
