/** The applied declaration, which the servers keep so that any checkout can repair the cluster. */
import * as z from 'zod';
import { programVersion } from '../../../base/version.mjs';
import { catalogSchema } from '../../../cluster/catalog.js';
import { lastingPart, type Declaration } from '../../../cluster/declaration.js';
import { hookClusterSchema } from '../../../cluster/hook-input.js';
import type { Docker } from '../../access/docker.js';
import { writeServerRecord, type RecordKind } from '../../access/server-records.js';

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

/** The `dropDatabases` with which Catalog has last succeeded in a standalone cluster. A rebuilt state needs it. */
export const droppedRecord: RecordKind<readonly string[]> = { name: 'dropped', schema: z.array(z.string()).readonly() };

/** Call it under the cluster's lock. @throws RecordsUnansweredError */
export async function storeDeclaration(declaration: Declaration, docker: Docker): Promise<void> {
  const { prefix } = declaration.cluster;
  const applied = { version: programVersion(), ...lastingPart(declaration) };
  await writeServerRecord(prefix, docker, declarationRecord, applied);
}
