/** The applied declaration, which the servers keep so that any checkout can repair the cluster. */
import * as z from 'zod';
import { programVersion } from '../../../base/version.mjs';
import { lastingPart, type Declaration } from '../../../cluster/declaration.js';
import { declarationRecord } from '../../access/declaration-record.js';
import type { Docker } from '../../access/docker.js';
import { writeServerRecord, type RecordKind } from '../../access/server-records.js';

/** The `dropDatabases` with which Catalog has last succeeded in a standalone cluster. A rebuilt state needs it. */
export const droppedRecord: RecordKind<readonly string[]> = { name: 'dropped', schema: z.array(z.string()).readonly() };

/** Call it under the cluster's lock. @throws RecordsUnansweredError */
export async function storeDeclaration(declaration: Declaration, docker: Docker): Promise<void> {
  const { prefix } = declaration.cluster;
  const applied = { version: programVersion(), ...lastingPart(declaration) };
  await writeServerRecord(prefix, docker, declarationRecord, applied);
}
