/**
 * What happens to a standby cluster of three in the years before its day. After each event the status is true, and its
 * advice works as printed. The tests follow each other.
 */
import { readdirSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { ensureImage } from '../../support/image.js';
import { pollArchive } from '../../support/poll-archive.js';
import { major } from '../../support/postgres-version.js';
import { nextStoreKeys } from '../../support/s3-store.js';
import { docker } from '../../support/shell.js';
import { ask } from '../disaster/site.js';
import { allNotes, createNotes, writeNote } from './notes.js';
import { TwoSites } from './two-sites.js';

vi.setConfig({ testTimeout: 10 * 60_000, hookTimeout: 10 * 60_000 });

const healthy = 'Cluster is healthy: a standby of cluster';

let sites: TwoSites;
let east: object;
let west: object;

beforeAll(async () => {
  sites = await TwoSites.undeployed();
  east = { nodes: 1, pooler: { port: await sites.app.takePorts() } };
  // a replay that waits for a reader does so without end
  const postgresSettings = { max_standby_archive_delay: '-1' };
  west = { ...sites.standby('west'), postgresSettings, pooler: { port: await sites.app.takePorts() } };
  await sites.mustDeploy('east', east);
  await createNotes(sites);
  await sites.sql('east', 'grant all on notes, notes_id_seq to app');
  await writeNote(sites, 'east', 'first');
  await sites.archive('east');
  await sites.mustDeploy('west', west);
});
afterAll(async () => sites.close());

/** Each of these servers of west gets a new commit, and has all earlier ones. */
async function expectFollowing(note: string, some?: readonly string[]): Promise<void> {
  const servers = some ?? (await sites.servers('west'));
  await writeNote(sites, 'east', note);
  await sites.archive('east');
  await pollArchive(servers);
  const expected = await sites.sql('east', allNotes);
  const answers = async () => Promise.all(servers.map(async (server) => sites.ask(server, allNotes)));
  await eventually(`west to have "${expected}"`, answers, (all) => all.every((one) => one === expected), 90_000);
}

/** Waits until the status of west names `problem`, and types the command in that line. */
async function takeAdvice(problem: RegExp): Promise<void> {
  const status = async () => sites.command('west', 'status');
  const seen = await eventually(`the status to say ${problem}`, status, ({ output }) => problem.test(output), 120_000);
  expect(seen.status, seen.output).toBe(1);
  const line = seen.output.split('\n').find((one) => problem.test(one)) ?? '';
  const [, advice = ''] = /npx --no-install pgraft-cluster ([a-z]+(?: --[a-z-]+)*)/.exec(line) ?? [];
  expect(advice, line).not.toBe('');
  await sites.must('west', ...advice.split(' '));
  expect(await sites.must('west', 'status')).toContain(healthy);
}

it('takes new S3 keys, and keeps its own if the store refuses them', async () => {
  const send = async (env: Record<string, string>) =>
    sites.app.command(['backup', '--new-s3-keys'], sites.prefix('west'), { env });
  const refused = await send({ ...nextStoreKeys, PGRAFT_S3_SECRET: 'wrong' });
  expect([refused.status, refused.stderr]).toEqual([1, expect.stringContaining('the servers keep their S3 keys')]);
  const { status, output } = await send(nextStoreKeys);
  expect(status, output).toBe(0);
  for (const server of await sites.servers('west'))
    expect(await docker('exec', server, 'cat', '/var/lib/postgresql/cluster/follow/store/store.conf')).toContain(
      nextStoreKeys.PGRAFT_S3_SECRET,
    );
  await expectFollowing('keys');
});

it('is maintained server by server', async () => {
  expect((await sites.must('west', 'maintain', '--all')).match(/and follows its source again/g)).toHaveLength(3);
  await expectFollowing('maintained');
});

it('grows', async () => {
  await sites.mustDeploy('west', (west = { ...west, nodes: 4 }));
  expect(await sites.must('west', 'status')).toMatch(new RegExp(`replica3 *: LSN[^]*${healthy}`));
  await expectFollowing('grown');
});

it('has verify find a damaged row and a damaged page header, on that server alone', async () => {
  const server = sites.server('west', 'replica1');
  // pg_proc and pg_type of template0, which no replay writes
  const damage = async (file: string, at: number) =>
    docker(
      ...['exec', server, 'sh', '-c', 'printf zzzzzzzz | dd of="$1" bs=1 seek="$2" conv=notrunc', 'sh'],
      ...[`/var/lib/postgresql/${major}/main/base/4/${file}`, String(at)],
    );
  await damage('1255', 8000);
  await damage('1247', 8192);
  const { status, stdout, output } = await sites.command('west', 'verify', '--json');
  expect(status, output).toBe(1);
  expect(JSON.parse(stdout)).toMatchObject({
    findings: [
      { server, problem: 'wrong page checksum in base/4/1255, first in block 0' },
      { server, problem: 'wrong page checksum in base/4/1247, first in block 1' },
    ],
    gaps: [],
  });
});

it('loses what a volume holds', async () => {
  const server = sites.server('west', 'replica1');
  await docker('kill', server);
  await docker(
    ...['run', '--rm', '--network=none', `--volume=${server}-data:/lost`, '--entrypoint=find', ensureImage()],
    ...['/lost', '-mindepth', '1', '-delete'],
  );
  await docker('start', server);
  await takeAdvice(/replica1: .*its volume is empty/);
  await expectFollowing('emptied');
});

it('loses a volume with its container', async () => {
  const server = sites.server('west', 'primary');
  await docker('rm', '--force', server);
  await docker('volume', 'rm', `${server}-data`);
  await takeAdvice(/primary: the container is missing/);
  await expectFollowing('recreated');
});

it("follows on when the source's backups expire, but for a server that was away for that long", async () => {
  const away = sites.server('west', 'replica2');
  const others = (await sites.servers('west')).filter((server) => server !== away);
  await docker('stop', away);
  await expectFollowing('expired', others);
  await sites.must('east', 'backup', '--full');
  await expectFollowing('kept', others);
  await docker(
    ...['exec', sites.server('east', 'primary'), 'pgbackrest', '--stanza=pgraft', 'expire'],
    ...['--repo1-retention-full-type=count', '--repo1-retention-full=1'],
  );
  // for two minutes, a missing segment may still be on its way
  const earlier = new Date(Date.now() - 130_000);
  for (const file of readdirSync(sites.store.bucket, { recursive: true, encoding: 'utf8' }))
    utimesSync(join(sites.store.bucket, file), earlier, earlier);
  await sites.store.remove([]);
  await docker('start', away);
  await expectFollowing('after', others);
  await takeAdvice(/replica2: WAL segment \w+ is missing from the archive/);
  await expectFollowing('restored');
});

it('follows a source that is restored to a time', async () => {
  const to = await sites.sql('east', 'select clock_timestamp()');
  await expectFollowing('mistake');
  const server = sites.server('east', 'primary');
  await docker('rm', '--force', server);
  await docker('volume', 'rm', `${server}-data`);
  sites.declare('east', { ...east, restoreFrom: { to } });
  await sites.app.mustDeploy();
  await pollArchive([sites.server('west', 'primary')], 'survey');
  await takeAdvice(/west-primary: .*pgraft-cluster follow/);
  await expectFollowing('corrected');
  expect(await sites.sql('east', allNotes)).toMatch(/ restored corrected$/);
});

it('takes over although its replay waits for a reader, and its poolers serve', async () => {
  const server = sites.server('west', 'primary');
  const throughPooler = async (site: 'east' | 'west', text: string) =>
    ask(await sites.url(site, '--driver', 'node-postgres', '--pooler'), text);
  const awaitWait = async (event: string) =>
    eventually(
      `a wait for ${event}`,
      async () => sites.ask(server, `select count(*) from pg_stat_activity where wait_event = '${event}'`),
      (count) => count === '1',
      60_000,
    );
  const reading = sites.ask(server, 'select count(*), pg_sleep(900) from notes');
  await awaitWait('PgSleep');
  await sites.sql('east', "delete from notes where text <> 'first'");
  await sites.sql('east', 'vacuum notes');
  await sites.archive('east');
  await pollArchive([server]);
  await awaitWait('RecoveryConflictSnapshot');
  await throughPooler('east', "insert into notes (text) values ('east') returning id");

  expect(await sites.must('west', 'promote')).toContain('Cluster is healthy');
  expect(await reading).toBeUndefined();
  await throughPooler('west', "insert into notes (text) values ('west') returning id");
  expect(await sites.sql('west', allNotes)).toBe('first east west');

  const demoted = await sites.command('east', 'status');
  expect([demoted.status, demoted.output]).toEqual([
    1,
    expect.stringMatching(/deploy the demoted cluster with standbyOf.* follow/),
  ]);
  await sites.mustDeploy('east', { ...east, ...sites.standby('east') });
  expect(await sites.must('east', 'follow')).toContain(healthy);
  await sites.awaitAnswer('east', allNotes, 'first east west');
});
