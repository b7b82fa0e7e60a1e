/** The volumes that have the credentials of one role for one database. Pure. */
import { createHash } from 'node:crypto';
import * as z from 'zod';
import { inertJson } from './catalog.js';
import { credentialsVolume } from './topology.js';

const logins = z.array(z.object({ role: z.string(), database: z.string(), uid: z.int().optional() }));

export type RoleLogin = Readonly<z.infer<typeof logins>[number]>;

const hashOf = (name: string) => createHash('sha256').update(name).digest('hex').slice(0, 12);

/** Docker and file systems take few characters in a name, so the hash tells the roles apart. */
export function roleFolder(role: string): string {
  return `${role.replaceAll(/\W/g, '_').slice(0, 20)}-${hashOf(role)}`;
}

export function roleVolume(prefix: string, { role, database, uid }: RoleLogin): string {
  return `${credentialsVolume(prefix)}-${roleFolder(role)}-${hashOf(uid === undefined ? database : `${database}\0${uid}`)}`;
}

/** @param role @default - any */
export function isRoleVolume(prefix: string, volume: string, role?: string): boolean {
  const [, stem, hash] = /^(.*)-\w+-([0-9a-f]{12})-[0-9a-f]{12}$/.exec(volume) ?? [];
  return stem === credentialsVolume(prefix) && (role === undefined || hash === hashOf(role));
}

/** The trigger `declared` of the hook that fills the volumes. */
export function encodeLogins(all: readonly RoleLogin[]): string {
  return inertJson(all);
}

export function decodeLogins(text: string): RoleLogin[] {
  return logins.parse(JSON.parse(text));
}
