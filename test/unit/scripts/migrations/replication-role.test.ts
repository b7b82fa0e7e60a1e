import { describe, expect, it } from 'vitest';
import { repairReplicationRole } from '../../../../scripts/migrations/replication-role.js';
import { matchesPassword, verifierOf } from '../../../../scripts/lib/verifier.js';
import { healthyView, withNode } from '../fakes.js';

/** From RFC 7677, whose password is `pencil`. */
const known =
  'SCRAM-SHA-256$4096:W22ZaJ0SNY7soEsUEjb6gQ==$WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=:wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU=';
const secrets = { replication_password: 'pencil' };

/** Repairs the role on a primary whose pg_authid has this row. @returns the SQL sent */
async function given(row: Record<string, unknown> | undefined): Promise<string> {
  const sent: string[] = [];
  const query = (_: unknown, text: string) => {
    sent.push(text);
    return Promise.resolve(row === undefined ? [] : [row]);
  };
  await repairReplicationRole(healthyView(3), { sql: { query, close: () => undefined }, secrets });
  return sent[1] ?? '';
}

describe('the password of pgraft_replication', () => {
  it('has the verifier of the example in RFC 7677', () => {
    expect(verifierOf('pencil', Buffer.from('W22ZaJ0SNY7soEsUEjb6gQ==', 'base64'), 4096)).toBe(known);
  });

  it('is recognized by its verifier', () => {
    expect(matchesPassword(known, 'pencil')).toBe(true);
    expect(matchesPassword(known, 'pen')).toBe(false);
    expect(matchesPassword(verifierOf('pencil'), 'pencil')).toBe(true);
    expect(matchesPassword(null, 'pencil')).toBe(false);
  });
});

describe('repairReplicationRole', () => {
  it('gives the rights that a cluster of an older version lacks, and leaves the password that fits', async () => {
    const sent = await given({ rolpassword: known });
    expect(sent).toContain('pg_use_reserved_connections');
    expect(sent).toMatch(/^begin;[^]*END \$way_in\$;\ncommit$/);
    expect(sent).not.toContain('alter role "pgraft_replication" password');
  });

  it('resets a password that a restored dump has changed, without sending it in clear text', async () => {
    const sent = await given({ rolpassword: verifierOf('another') });
    expect(sent).toContain(`alter role "pgraft_replication" password 'SCRAM-SHA-256$1:`);
    expect(sent).not.toContain('pencil');
  });

  it('sets the password of a role that was gone', async () => {
    expect(await given(undefined)).toMatch(
      /CREATE ROLE pgraft_replication[^]*alter role "pgraft_replication" password/,
    );
  });

  it('returns the cause of a failure, and does nothing without a primary', async () => {
    const sql = { query: () => Promise.reject(new Error('read-only')), close: () => undefined };
    const view = healthyView(3);
    await expect(repairReplicationRole(view, { sql, secrets })).resolves.toBe(
      'pgraft-primary could not give pgraft_replication its rights: read-only',
    );
    const silent = { accepting: false, problem: 'starting' } as const;
    await expect(
      repairReplicationRole(withNode(view, 1, { postgres: silent }), { sql, secrets }),
    ).resolves.toBeUndefined();
  });
});
