/**
 * The roles that a deploy has removed from the code, and that may still have their login or their sessions. The stored
 * declaration is replaced before it is applied, so their names wait in a record of their own. Neither record is in a
 * backup, so restored data has no removed roles.
 */
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import type { Catalog } from '../../../cluster/catalog.js';
import { declarationRecord } from '../../access/declaration-record.js';
import type { Docker } from '../../access/docker.js';
import {
  readServerRecords,
  writeServerRecord,
  type RecordKind,
  type ServerRecords,
} from '../../access/server-records.js';
import { removedRoles } from '../../catalog/removed-roles.js';

const removedRecord: RecordKind<readonly string[]> = { name: 'removed-roles', schema: z.array(z.string()).readonly() };

/** Any version may have stored the declaration. */
const declaredRoles = {
  name: declarationRecord.name,
  schema: z.object({ catalog: z.object({ roles: z.array(z.object({ name: z.string() })) }).optional() }),
};

/** removedRolesIn() for a caller without an observation. @throws RecordsUnansweredError */
export async function readRemovedRoles(
  prefix: string,
  docker: Docker,
  declared: Catalog | undefined,
): Promise<string[]> {
  return removedRolesIn(await readServerRecords(prefix, docker), declared);
}

/** The roles that a deploy of `declared` has to lock out. Pure. */
export function removedRolesIn(records: ServerRecords, declared: Catalog | undefined): string[] {
  const deployed = records.get(declaredRoles)?.catalog?.roles.map(({ name }) => name) ?? [];
  return removedRoles([...deployed, ...(records.get(removedRecord) ?? [])], declared);
}

/** Call it under the cluster's lock. @throws RecordsUnansweredError */
export async function storeRemovedRoles(prefix: string, docker: Docker, roles: readonly string[]): Promise<void> {
  const stored = (await readServerRecords(prefix, docker)).get(removedRecord) ?? [];
  if (!isDeepStrictEqual(stored, roles)) await writeServerRecord(prefix, docker, removedRecord, roles);
}
