import { describe, expect, it } from 'vitest';
import { clusterProblems, oldProblems } from '../../../../../../scripts/operations/import/subscription/check.js';
import { needsSuperuser } from '../../../../../../scripts/operations/import/subscription/prepare.js';
import {
  addressProblems,
  connectionString,
  loginProblems,
  wasAskedToLogIn,
} from '../../../../../../scripts/operations/import/subscription/reach.js';

const address = { host: 'old.example.com', port: 5432, user: 'admin', database: 'shop', parameters: {} };
const run = { id: '0123456789abcdef', address };
const role = 'pgraft_import_0123456789abcdef_reader';
const failed = 'connection to server at "old.example.com" (10.0.0.9), port 5432 failed:';
const noEntry = `${failed} FATAL:  no pg_hba.conf entry for host "10.0.0.2", user "${role}", database "shop", no encryption`;

describe('the room for a subscription', () => {
  const old = (used: number) => ({
    walLevel: 'logical',
    hasHypertables: false,
    limits: [{ setting: 'max_replication_slots', limit: 10, used }],
  });

  it('is one slot, and one more for each table that is copied at once', () => {
    expect(oldProblems(old(7), 2)).toEqual([]);
    expect(oldProblems(old(8), 2)).toEqual([expect.stringMatching(/max_replication_slots = 10.*at least 11,/)]);
  });

  it('is reported together with the other problems of the old server', () => {
    expect(oldProblems({ ...old(10), walLevel: 'replica', hasHypertables: true }, 2)).toEqual([
      expect.stringContaining('wal_level = replica'),
      expect.stringContaining('max_replication_slots'),
      expect.stringContaining('hypertables'),
    ]);
  });

  it('is two workers in the cluster', () => {
    const cluster = (used: number, copiers = 2) => ({
      copiers,
      logical: { setting: 'max_logical_replication_workers', limit: 4, used: 0 },
      background: { setting: 'max_worker_processes', limit: 9, used },
    });
    expect(clusterProblems(cluster(7))).toEqual([]);
    expect(clusterProblems(cluster(8))).toEqual([expect.stringMatching(/max_worker_processes = 9.*at least 10 /)]);
    expect(clusterProblems(cluster(4, 0))).toEqual([expect.stringContaining('max_sync_workers_per_subscription = 0')]);
  });
});

describe('the way to the old server', () => {
  it('names the temporary role, and keeps a database name as text', () => {
    const text = connectionString({ ...run, address: { ...address, database: String.raw`a' host=\x` } });
    expect(text).toContain(String.raw`dbname='a\' host=\\x' user='${role}'`);
    expect(text).not.toContain('admin');
  });

  it.each(['localhost', '127.0.0.1', '::1'])("is not %s, which is a server's own container", (host) => {
    expect(addressProblems({ ...address, host })).toEqual([expect.stringContaining('that container itself')]);
  });

  it("cannot use a file of the user's computer", () => {
    expect(addressProblems({ ...address, parameters: { sslmode: 'verify-full', sslrootcert: 'system' } })).toEqual([]);
    expect(addressProblems({ ...address, parameters: { sslrootcert: 'ca.pem' } })).toEqual([
      expect.stringContaining('names in sslrootcert'),
    ]);
  });

  it.each([
    [`${failed} fe_sendauth: no password supplied`, true],
    [`${failed} FATAL:  role "${role}" does not exist`, true],
    [`${failed} FATAL:  role "${role}" does not exist; ${noEntry}`, true],
    [noEntry, false],
    [`${failed} Connection refused`, false],
  ])('counts as open after "%s": %s', (error, isOpen) => {
    expect(wasAskedToLogIn(error, role)).toBe(isOpen);
  });

  it('is explained apart for the servers that are refused, and for those that get no answer', () => {
    expect(
      loginProblems(run, [
        { server: 'a', error: noEntry },
        { server: 'b', error: `${failed} timeout expired` },
        { server: 'c', error: noEntry },
        { server: 'd', error: `${failed} FATAL:  the database system is shutting down` },
      ]),
    ).toEqual([
      expect.stringMatching(`from a, c .* host "shop" ${role} <address>/32 scram-sha-256`),
      expect.stringMatching(/refuses a subscription's connection from d .*shutting down/),
      expect.stringMatching(/cannot be reached from b .*timeout expired/),
    ]);
  });
});

it('the temporary login is a superuser only where the lock-out would otherwise keep it from connecting again', () => {
  expect([130_022, 140_015, 150_010, 160_006, 170_002].filter((version) => !needsSuperuser(version))).toEqual([]);
  expect([140_016, 150_011, 160_007, 170_003, 180_000].filter(needsSuperuser)).toEqual([]);
});
