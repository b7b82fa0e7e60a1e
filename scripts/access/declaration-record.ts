/** The record of the applied declaration. A reader that must work with any version gives it a looser schema. */
import * as z from 'zod';
import { catalogSchema } from '../../cluster/catalog.js';
import { hookClusterSchema } from '../../cluster/hook-input.js';
import type { RecordKind } from './server-records.js';

const schema = z.object({
  /** Of the program that has deployed it. */
  version: z.string(),
  /** `ownStack` is set if it belongs to a user's stack, and unset if it is standalone. `machines` has the active ones. */
  cluster: hookClusterSchema,
  /** Its `drop` is empty. */
  catalog: catalogSchema.optional(),
});

export type AppliedDeclaration = Readonly<z.infer<typeof schema>>;

/** A cluster has none until its first deploy by this version has formed it or reached its end. */
export const declarationRecord: RecordKind<AppliedDeclaration> = { name: 'declaration', schema };
