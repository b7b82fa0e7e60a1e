/** Every command on a standby cluster, and on its source after the move: each works, or refuses truly. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { commands } from '../../../base/commands.mjs';
import { major } from '../../support/postgres-version.js';
import { docker } from '../../support/shell.js';
import { followNotes } from './notes.js';
import { TwoSites, type SiteName } from './two-sites.js';

vi.setConfig({ testTimeout: 5 * 60_000, hookTimeout: 10 * 60_000 });

/** `init` works on no cluster. */
type Name = Exclude<keyof typeof commands, 'init'>;
/** The exit status and what is said; or a refusal because of the mode. */
type Outcome = readonly [status: number, says: RegExp] | 'refuses';

interface Row {
  readonly args?: readonly string[];
  readonly following: Outcome;
  readonly demoted: Outcome;
}

const both = (outcome: Outcome, ...args: string[]): Row => ({ args, following: outcome, demoted: outcome });
const healthy =
  /Ready to take over: yes[^]*=== Storage ===[^]*Version: \d[^]*Cluster is healthy: a standby of cluster \S+; it accepts no writes\s*$/;

const rows: Record<Name, Row> = {
  status: { following: [0, healthy], demoted: [1, /Cluster is not healthy: it accepts no writes\n- it is demoted/] },
  start: { following: [0, /healthy: a standby of cluster[^]*url --read-only/], demoted: 'refuses' },
  // the page wraps its lines
  diagnose: both([3, /for a standby cluster,\s+diagnose\s+the\s+cluster\s+that\s+it\s+copies/]),
  url: both([0, /^postgres(ql)?:\/\/app:/m], '--read-only'),
  psql: {
    args: ['primary', '--', '-d', 'app', '-Atc', 'select text from notes'],
    following: [0, /^first$/m],
    demoted: [2, /connection to server .* failed/],
  },
  logs: both([0, /database system is/]),
  targets: both([0, /"job": "pgraft"/], '--container'),
  provision: both([1, /has no hosts/]),
  plan: both([0, /Safe|No changes|nothing/i]),
  deploy: both([0, /Safe|No changes|nothing/i]),
  switchover: both('refuses'),
  maintain: { args: ['--all'], following: [0, /only server[^]*and follows its source again/], demoted: 'refuses' },
  verify: { following: [0, /Not covered:[^]*passed: no page is damaged on the only server/], demoted: 'refuses' },
  reinit: both('refuses', 'primary'),
  drill: both('refuses'),
  backup: both('refuses'),
  backups: {
    following: [0, /full, .* stored[^]*follows archive \S+ of cluster \S+-east\./],
    demoted: [0, /full, .* stored/],
  },
  restore: both('refuses', '--database', 'app', '--into', 'before', '--to', 'latest'),
  import: both('refuses', 'postgresql://postgres@127.0.0.1:1/shop'),
  dump: both('refuses', '--database', 'app', '--file', 'app.sql'),
  follow: { following: [0, /Cluster is healthy: a standby of cluster/], demoted: [1, /standbyOf/] },
  'rotate-key': both('refuses'),
  'rotate-password': both('refuses', 'app'),
  'rotate-tls': both([1, /TLS/]),
  'update-postgres': both([0, /The image has PostgreSQL|is available/]),
  recover: both('refuses'),
  adopt: both([1, /there is nothing to take into the state/]),
  destroy: both([1, /belongs to a stack of your own/], '--yes'),
  // last, since it makes the move
  promote: { following: [0, /=== Backups ===[^]*Cluster is healthy/], demoted: 'refuses' },
};

/** What a cluster without a primary was told when that was taken for an outage. */
const falsehoods =
  /voters? answers?, but|has no backups|reports its members|no Raft leader|could not check|: undefined/;

let sites: TwoSites;

beforeAll(async () => {
  sites = await TwoSites.open({ nodes: 1 });
  await followNotes(sites);
});
afterAll(async () => sites.close());

it('has a row for each command', () => {
  expect([...Object.keys(rows), 'init'].sort()).toEqual(Object.keys(commands).sort());
});

describe('promote leaves the source alone', () => {
  const refusal = async (env = {}) => {
    const { status, output } = await sites.app.command(['promote'], sites.prefix('west'), { env });
    expect(status, output).toBe(1);
    expect(await sites.sql('east', 'select pg_is_in_recovery()')).toBe('f');
    return output;
  };

  it('while the standby cluster lacks the library of an extension', async () => {
    const [server, library] = [sites.server('west', 'primary'), `/usr/lib/postgresql/${major}/lib/citext.so`];
    const move = async (from: string, to: string) => docker('exec', '--user=root', server, 'mv', from, to);
    await move(library, `${library}.away`);
    onTestFinished(async () => {
      await move(`${library}.away`, library);
    });
    await sites.sql('east', 'create extension citext');
    expect(await refusal()).toMatch(/was not demoted: extension citext in database app needs/);
    await docker('exec', server, 'pgraft-node', 'takeover', 'measure');
    expect(await sites.lacks('west')).toEqual({ libraries: 1, limits: 0, logins: 0, backups: 0 });
  });

  it('while its backup store refuses the keys', async () => {
    expect(await refusal({ PGRAFT_S3_KEY: 'wrong' })).toMatch(/could make no backups.*the store refuses access/);
  });
});

it('the status names a declared backup that archives nothing', async () => {
  const server = sites.server('east', 'primary');
  const store = '/var/lib/postgresql/cluster/backup.d/store.conf';
  // a segment that archive_timeout closed meanwhile would be discarded
  await sites.archive('east');
  await docker('exec', server, 'mv', store, '/tmp/store.conf');
  const { status, output } = await sites.command('east', 'status');
  await docker('exec', server, 'mv', '/tmp/store.conf', store);
  expect([status, output]).toEqual([
    1,
    expect.stringContaining('backup is declared, but the primary archives nothing'),
  ]);
});

describe.each<['following' | 'demoted', SiteName, RegExp]>([
  ['following', 'west', /is a standby of cluster \S+-east/],
  ['demoted', 'east', /is demoted in favour of cluster \S+-west/],
])('in the mode %s', (mode, site, words) => {
  it.each(Object.keys(rows) as Name[])('%s', async (name) => {
    const { args = [], [mode]: outcome } = rows[name];
    // the store's wrapper of docker keeps containers from Debian's packages
    const env = name === 'update-postgres' ? { PATH: process.env['PATH'] } : {};
    // a person promotes, and the S3 keys are a secret of CI
    if (name === 'promote') Object.assign(env, { PGRAFT_S3_KEY: '', PGRAFT_S3_SECRET: '' });
    const { status, output } = await sites.app.command([name, ...args], sites.prefix(site), { env });
    if (name !== 'logs') expect(output).not.toMatch(falsehoods);
    const [expected, says] = outcome === 'refuses' ? [name === 'verify' ? 3 : 1, words] : outcome;
    expect(output).toMatch(says);
    expect(status, output).toBe(expected);
    if (outcome !== 'refuses') return;
    const advised = [...output.matchAll(/npx --no-install pgraft-cluster ([a-z-]+)/g)].map(
      ([, other]) => rows[other as Name][mode],
    );
    expect(
      advised.filter((other) => other !== 'refuses'),
      output,
    ).not.toEqual([]);
  });
});
