/**
 * Repairs the password and privileges of pgraft_replication, the role with which servers log in to each other. A
 * primary of 0.1.0 does not do this itself, and the standbys that a deploy has replaced must reach it.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../lib/errors.js';
import { programDirectory } from '../lib/paths.js';
import type { Secrets } from '../state/secrets.js';
import { matchesPassword, verifierOf } from '../lib/verifier.js';
import type { Sql } from '../access/sql.js';
import { primaryOf, type ClusterView } from '../access/view.js';
import { passwordSql } from '../catalog/statements.js';
import type { Container } from '../access/docker.js';
import { withLive } from '../access/open.js';
import { readCluster } from '../access/read.js';
import { mayLackRoleRepair } from './older-images.js';

const deadline = 10_000;
const role = 'pgraft_replication';

export interface ReplicationRoleTools {
  readonly sql: Sql | undefined;
  readonly secrets: Pick<Secrets, 'replication_password'> | undefined;
}

/** Call it before a roll, which waits for healthy standbys and compares them. @returns why the repair failed */
export async function repairBeforeRoll(prefix: string, containers: readonly Container[]): Promise<string | undefined> {
  if (!mayLackRoleRepair(containers)) return undefined;
  return withLive({ prefix }, async (live) => {
    const view = await readCluster(live);
    return view && repairReplicationRole(view, live);
  });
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
    const hasPassword = matchesPassword(row?.['rolpassword'], secrets.replication_password);
    const statements = [
      // the locked-out standby may be the one that would have to acknowledge this commit
      'set local synchronous_commit = local',
      readFileSync(join(programDirectory, 'images/server/pgraft/pgraft-way-in.sql'), 'utf8')
        .trimEnd()
        .replace(/;$/, ''),
      ...(hasPassword ? [] : [passwordSql(role, verifierOf(secrets.replication_password))]),
    ];
    await sql.query(endpoint, `begin;\n${statements.join(';\n')};\ncommit`, { deadline });
    return undefined;
  } catch (error) {
    return `${container} could not give ${role} its rights: ${messageOf(error)}`;
  }
}
