/** The servers' record of what is left to do after a major upgrade. It counts once their data has its version. */
import * as z from 'zod';
import type { RecordKind } from './server-records.js';

/** In the order in which they are done. */
export const upgradeTasks = [
  'settings',
  'backup',
  'slots',
  'pools',
  'extensions',
  'indexes',
  'statistics',
  'verify',
] as const;

export type UpgradeTask = (typeof upgradeTasks)[number];

const index = z.object({ database: z.string(), oid: z.number(), name: z.string(), excludes: z.boolean() });

const schema = z.object({
  version: z.int(),
  /** The system identifier before the upgrade. @default - not recorded, as by 0.2.0 */
  formerSystem: z.string().optional(),
  left: z.array(z.enum(upgradeTasks)).readonly(),
  /** Those of pgraft_get_config(), which were in the old Raft log. */
  settings: z.record(z.string(), z.string()),
  /** Those to rebuild. A rebuilt one has another OID. @default - they were not listed yet */
  indexes: z.array(index).readonly().optional(),
});

export type UpgradeRecord = Readonly<z.infer<typeof schema>>;

export type StaleIndex = Readonly<z.infer<typeof index>>;

export const upgradeRecord: RecordKind<UpgradeRecord> = { name: 'upgrade', schema };
