/** The applied declaration, which the servers keep so that any checkout can repair the cluster. */
import * as z from 'zod';
import { programVersion } from '../../../base/version.mjs';
import { lastingPart, type Declaration } from '../../../cluster/declaration.js';
import type { AppliedDeclaration } from '../../access/declaration-record.js';
import type { RecordKind } from '../../access/server-records.js';

/** The `dropDatabases` with which Catalog has last succeeded in a standalone cluster. A rebuilt state needs it. */
export const droppedRecord: RecordKind<readonly string[]> = { name: 'dropped', schema: z.array(z.string()).readonly() };

/** The value of the record `declaration`. */
export function appliedOf(declaration: Declaration): AppliedDeclaration {
  return { version: programVersion(), ...lastingPart(declaration) };
}
