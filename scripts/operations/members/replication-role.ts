/**
 * Repairs the password and privileges of pgraft_replication, the role with which servers log in to each other. A
 * current primary does this itself. An older one does not, and upgraded standbys must reach it during an upgrade.
 */
import { createHash, createHmac, pbkdf2Sync, randomBytes, timingSafeEqual } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../lib/errors.js';
import { programDirectory } from '../../lib/paths.js';
import type { Secrets } from '../../lib/secrets.js';
import type { Sql } from '../../access/sql.js';
import { primaryOf, type ClusterView } from '../../access/view.js';

const deadline = 10_000;
const role = 'pgraft_replication';

export interface ReplicationRoleTools {
  readonly sql: Sql | undefined;
  readonly secrets: Pick<Secrets, 'replication_password'> | undefined;
}

/** Does nothing when no server accepts writes. @returns why the repair failed; otherwise undefined */
export async function repairReplicationRole(
  view: ClusterView,
  { sql, secrets }: ReplicationRoleTools,
): Promise<string | undefined> {
  const primary = primaryOf(view);
  if (sql === undefined || secrets === undefined || primary?.endpoint === undefined) return undefined;
  const { endpoint, container } = primary;
  try {
    const text = 'select rolpassword from pg_authid where rolname = $1';
    const [row] = await sql.query(endpoint, text, { values: [role], deadline });
    const statements = [
      // the locked-out standby may be the one that would have to acknowledge this commit
      'set local synchronous_commit = local',
      readFileSync(join(programDirectory, 'images/server/pgraft/pgraft-way-in.sql'), 'utf8')
        .trimEnd()
        .replace(/;$/, ''),
      ...(matchesPassword(row?.['rolpassword'], secrets.replication_password)
        ? []
        : [`alter role ${role} password '${verifierOf(secrets.replication_password)}'`]),
    ];
    await sql.query(endpoint, `begin;\n${statements.join(';\n')};\ncommit`, { deadline });
    return undefined;
  } catch (error) {
    return `${container} could not give ${role} its rights: ${messageOf(error)}`;
  }
}

/**
 * The SCRAM verifier of a password (RFC 5803), computed here so that statement logs never contain the password. One
 * round is enough for a random password (images/server/node/initialize.sh).
 */
export function verifierOf(password: string, salt = randomBytes(16), rounds = 1): string {
  const salted = pbkdf2Sync(password, salt, rounds, 32, 'sha256');
  const mac = (text: string) => createHmac('sha256', salted).update(text).digest();
  const stored = createHash('sha256').update(mac('Client Key')).digest('base64');
  return `SCRAM-SHA-256$${rounds}:${salt.toString('base64')}$${stored}:${mac('Server Key').toString('base64')}`;
}

/** Whether `verifier`, read from pg_authid, matches `password`. */
export function matchesPassword(verifier: unknown, password: string): boolean {
  if (typeof verifier !== 'string') return false;
  const [, rounds, salt] = /^SCRAM-SHA-256\$(\d+):([^$]+)\$/.exec(verifier) ?? [];
  if (rounds === undefined || salt === undefined) return false;
  const own = Buffer.from(verifierOf(password, Buffer.from(salt, 'base64'), Number(rounds)));
  return own.length === verifier.length && timingSafeEqual(own, Buffer.from(verifier));
}
