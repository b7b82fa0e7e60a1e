/** The operations that type a command for a healthy cluster. Each checks the command's own effect. */
import { expect } from 'vitest';
import type { TargetGroup } from '../../../scripts/status/prometheus-targets.js';
import { objectsWith } from '../../support/docker-objects.js';
import { nextStoreKeys, storeKeys } from '../../support/s3-store.js';
import { docker, run } from '../../support/shell.js';
import { archiveOf } from './archive.js';
import { sitesOf } from './model.js';
import { expectNoChange } from './reviews.js';
import type { Takes, Taking } from './take.js';
import type { Team } from './team.js';

/** What each server answers, without repetitions. */
async function ofServers(team: Team, ...command: string[]): Promise<string[]> {
  const answers = (await team.servers()).map(async (server) => docker('exec', server, ...command));
  return [...new Set(await Promise.all(answers))];
}

/** All servers have one answer, and afterwards another. */
async function expectReplaced(team: Team, words: string, ...command: string[]): Promise<void> {
  const formers = await ofServers(team, ...command);
  await team.must(words);
  expect(new Set([...formers, ...(await ofServers(team, ...command))]).size).toBe(2);
}

const rotate =
  (words: string) =>
  async ({ team }: Taking) => {
    await team.must(words);
  };

export const commands = {
  async look({ team }) {
    const [primary, servers] = [await team.primary(), await team.servers()];
    expect(JSON.parse(await team.must('status --json'))).toMatchObject({
      nodes: expect.arrayContaining(
        servers.map((container): unknown => expect.objectContaining({ container })),
      ) as unknown,
    });
    const mark = String(performance.now());
    const logged = `do \\$\\$ begin raise log 'marked %', ${mark}; end \\$\\$; select pg_is_in_recovery()`;
    expect(await team.must(`psql -- -XAtqc "${logged}"`)).toBe('f');
    expect(await team.must(`logs ${primary} --tail 300`)).toContain(`marked ${mark}`);
    const groups = JSON.parse(await team.must('targets --container')) as TargetGroup[];
    expect(groups.map(({ labels }) => labels['instance'])).toEqual(expect.arrayContaining(servers));
    for (const site of sitesOf(team.model)) await expectNoChange(team, site);
  },

  async 'update-postgres'({ team, next }) {
    // no image has been built for this one, so any release is newer
    team.declare(next, { postgresRelease: '17.1' });
    // the store's wrapper of docker keeps containers from Debian's packages
    expect(await team.must('update-postgres', { env: { PATH: process.env['PATH'] } })).toContain('postgresRelease');
  },

  async 'by-hand'({ team }) {
    const sql = team.sqlIn('shop');
    await sql('alter role web createrole; revoke select on products from pgraft_read_shop');
    expect((await team.type('plan')).stdout).toContain('web has CREATEROLE');
    await team.must('start');
    expect(await sql("select rolcreaterole from pg_roles where rolname = 'web'")).toBe('f');
  },

  async switchover({ team, pick }) {
    const candidate = pick(await team.standbys());
    await team.must(`switchover ${candidate}`);
    expect(await team.primary()).toBe(candidate);
  },

  async drill({ team }) {
    const former = await team.primary();
    await team.must('drill');
    expect(await team.primary()).not.toBe(former);
  },

  async maintain({ team }) {
    const state = `sh -c 'docker inspect --format "seen {{.State.Status}}" "$MAINTAIN_CONTAINER"'`;
    const printed = await team.must(`maintain --all -- ${state}`);
    expect(printed.match(/^seen exited/gm)).toHaveLength((await team.servers()).length);
  },

  async reinit({ team, pick }) {
    const [server, mark] = [pick(await team.standbys()), '/var/lib/postgresql/17/main/former'];
    await docker('exec', server, 'touch', mark);
    await team.must(`reinit ${server}`);
    expect((await run('docker', ['exec', server, 'ls', mark])).stderr).toContain('No such file');
  },

  async verify({ team }) {
    expect(JSON.parse(await team.must('verify --json'))).toMatchObject({ findings: [] });
  },

  async backup({ team, pick }) {
    const made = /^Backup (\S+) is made/m.exec(await team.must(pick(['backup', 'backup --full'])))?.[1];
    expect(await team.must('backups')).toMatch(new RegExp(`^${String(made)} `, 'm'));
    await team.must(pick(['backup --verify', 'backup --rehearse']));
  },

  async 'new-archive'({ team }) {
    const former = archiveOf(team);
    await team.must('backup --new-archive');
    expect(archiveOf(team)).not.toBe(former);
  },

  /** in-force.ts compares the servers' keys after every step. */
  async 'new-s3-keys'({ team }) {
    team.s3Keys = team.s3Keys === storeKeys ? nextStoreKeys : storeKeys;
    for (const site of sitesOf(team.model)) await team.must('backup --new-s3-keys', { site, env: team.s3Keys });
  },

  async 'restore-database'({ team }) {
    const [shop, copy] = [team.sqlIn('shop'), team.sqlIn('shop_before')];
    await shop('create table prices as select 1 as price; alter table prices owner to shop');
    const moment = await shop('select clock_timestamp()');
    await shop('drop table prices');
    await team.must(`restore --database shop --into shop_before --to '${moment}'`);
    expect(await copy("select price, slug from prices, products where code = 'A'")).toBe('1|creme');
    await shop('drop database shop_before with (force)');
  },

  /** The copy is a standalone cluster, the only kind that `destroy` serves. */
  async 'restore-copy'({ team, application }) {
    const { app, store } = team;
    const copy = `${app.prefix}-copy`;
    // the copy gets the first free ports from a hundred above these
    const { postgres, raft } = team.sparePorts;
    const env = { PGRAFT_NODES: '1', PGRAFT_POSTGRES_PORT: `${postgres - 100}`, PGRAFT_RAFT_PORT: `${raft - 100}` };
    const acknowledged = application.acknowledged();
    await store.during(copy, async () => team.must(`restore --to latest --as ${copy}`, { env }));
    await application.expectRows(await app.primary(copy), acknowledged);
    // destroy refuses while the store is on its network, and a server that stops without the store waits for it
    await docker('stop', ...Object.keys(await app.servers(copy)));
    await store.leave(copy);
    await team.must('destroy --yes', { env: { PGRAFT_PREFIX: copy } });
    expect(await objectsWith(`name=${copy}`)).toEqual([]);
  },

  'rotate-key': async ({ team }) => expectReplaced(team, 'rotate-key', 'pgraft-node', 'secret', 'raft'),
  'rotate-app': rotate('rotate-password app'),
  'rotate-postgres': rotate('rotate-password postgres'),
  'rotate-web': rotate('rotate-password web --end-sessions'),
  'rotate-billing': rotate('rotate-password billing'),
  'rotate-ca': rotate('rotate-tls --new-ca'),

  async 'rotate-tls'({ team }) {
    const certificate = "select pg_read_file(current_setting('ssl_cert_file'))";
    await expectReplaced(team, 'rotate-tls', 'psql', '-U', 'postgres', '-XAtc', certificate);
  },
} satisfies Takes;
