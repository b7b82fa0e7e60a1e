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
  changeServerRecords,
  type RecordKind,
  type ServerRecords,
  type WriteRecord,
} from '../../access/server-records.js';
import { removedRoles } from '../../catalog/removed-roles.js';

const removedRecord: RecordKind<readonly string[]> = { name: 'removed-roles', schema: z.array(z.string()).readonly() };

/** Any version may have stored the declaration. */
const declaredRoles = {
  name: declarationRecord.name,
  schema: z.object({ catalog: z.object({ roles: z.array(z.object({ name: z.string() })) }).optional() }),
};

/** The roles that a deploy of `declared` has to lock out. Pure. */
export function removedRolesIn(records: ServerRecords, declared: Catalog | undefined): string[] {
  const deployed = records.get(declaredRoles)?.catalog?.roles.map(({ name }) => name) ?? [];
  return removedRoles([...deployed, ...(records.get(removedRecord) ?? [])], declared);
}

/** Whether exactly `roles` wait in their record. Pure. */
export function hasRemovedRoles(records: ServerRecords, roles: readonly string[]): boolean {
  return isDeepStrictEqual(records.get(removedRecord) ?? [], roles);
}

/** For changeServerRecords(). */
export async function writeRemovedRoles(
  records: ServerRecords,
  write: WriteRecord,
  roles: readonly string[],
): Promise<void> {
  if (!hasRemovedRoles(records, roles)) await write(removedRecord, roles);
}

/** Call it under the cluster's lock, when they are locked out. @throws RecordsUnansweredError */
export async function forgetRemovedRoles(prefix: string, docker: Docker): Promise<void> {
  await changeServerRecords(prefix, docker, async (records, write) => writeRemovedRoles(records, write, []));
}
