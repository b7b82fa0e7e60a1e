/** The id of the Terraform state's marker, as the servers keep it. It is no secret. */
import * as z from 'zod';
import type { Docker } from './docker.js';
import { readServerRecords, writeServerRecord, type RecordKind } from './server-records.js';

export const identityRecord: RecordKind<{ id: string }> = {
  name: 'identity',
  schema: z.object({ id: z.string().min(1) }),
};

/** @returns undefined if no server has one @throws as readServerRecords */
export async function readIdentity(prefix: string, docker: Docker): Promise<string | undefined> {
  return (await readServerRecords(prefix, docker)).get(identityRecord)?.id;
}

/** @throws as writeServerRecord */
export async function writeIdentity(prefix: string, id: string, docker: Docker): Promise<void> {
  await writeServerRecord(prefix, docker, identityRecord, { id });
}
