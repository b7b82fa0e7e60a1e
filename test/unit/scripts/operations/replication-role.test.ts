import { describe, expect, it } from 'vitest';
import { fits, openWayIn, verifierOf } from '../../../../scripts/operations/replication-role.js';
import { healthyView, withNode } from '../fakes.js';

/** From RFC 7677, whose password is `pencil`. */
const known =
  'SCRAM-SHA-256$4096:W22ZaJ0SNY7soEsUEjb6gQ==$WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=:wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU=';
const secrets = { replication_password: 'pencil' };

/** A primary whose pg_authid has this row; what it was told. */
async function given(row: Record<string, unknown> | undefined): Promise<string> {
  const told: string[] = [];
  const query = (_: unknown, text: string) => {
    told.push(text);
    return Promise.resolve(row === undefined ? [] : [row]);
  };
  await openWayIn(healthyView(3), { sql: { query, close: () => undefined }, secrets });
  return told[1] ?? '';
}

describe('the password of pgraft_replication', () => {
  it('has the verifier of the example in RFC 7677', () => {
    expect(verifierOf('pencil', Buffer.from('W22ZaJ0SNY7soEsUEjb6gQ==', 'base64'), 4096)).toBe(known);
  });

  it('is known by what PostgreSQL keeps of it', () => {
    expect(fits(known, 'pencil')).toBe(true);
    expect(fits(known, 'pen')).toBe(false);
    expect(fits(verifierOf('pencil'), 'pencil')).toBe(true);
    expect(fits(null, 'pencil')).toBe(false);
  });
});

describe('openWayIn', () => {
  it('gives the rights that a cluster of an older version lacks, and leaves the password that fits', async () => {
    const told = await given({ rolpassword: known });
    expect(told).toContain('pg_use_reserved_connections');
    expect(told).toMatch(/^begin;[^]*END \$way_in\$;\ncommit$/);
    expect(told).not.toContain('alter role pgraft_replication password');
  });

  it('sets the password that a restored dump has changed, and never says it', async () => {
    const told = await given({ rolpassword: verifierOf('another') });
    expect(told).toContain("alter role pgraft_replication password 'SCRAM-SHA-256$1:");
    expect(told).not.toContain('pencil');
  });

  it('sets the password of a role that was gone', async () => {
    expect(await given(undefined)).toMatch(/CREATE ROLE pgraft_replication[^]*alter role pgraft_replication password/);
  });

  it('tells why it could not, and does nothing without a primary', async () => {
    const sql = { query: () => Promise.reject(new Error('read-only')), close: () => undefined };
    const view = healthyView(3);
    await expect(openWayIn(view, { sql, secrets })).resolves.toBe(
      'pgraft-primary could not give pgraft_replication its rights: read-only',
    );
    const silent = { accepting: false, problem: 'starting' } as const;
    await expect(openWayIn(withNode(view, 1, { postgres: silent }), { sql, secrets })).resolves.toBeUndefined();
  });
});
