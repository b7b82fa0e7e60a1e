/** Each command that the status advises brings health, typed as printed, in both kinds of stack. */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { dayMs, firstIn, namesOf, validityOf } from '../../cluster/certificates.js';
import {
  exporterLines,
  poolerLines,
  readServerLines,
  serverLines,
  signerOf,
  type TlsState,
} from '../../scripts/state/tls-state.js';
import { issueCertificate } from '../../scripts/operations/tls/issue.js';
import { fill } from '../faults/verification/tamper.js';
import { holdersOf } from '../support/docker-objects.js';
import { eventually } from '../support/eventually.js';
import { OwnApp } from '../support/own-app.js';
import { major } from '../support/postgres-version.js';
import { docker, mustRun, run, type Ended } from '../support/shell.js';

const start = 'npx --no-install pgraft-cluster start';
const stackDeploy = 'npx --no-install pgraft-cluster deploy';
const commands =
  /npx --no-install pgraft-cluster (?:psql (?:\w+ )?-- (?:-d \w+ )?-c "[^"]*"|reinit \w+(?= gets)|[a-z-]+(?: --[a-z-]+)?)|docker (?:start|unpause|network connect --alias \S+ \S+) [\w-]+|install -d [^;]+/g;
/** The status reports some conditions only once they are old by its own clock. */
const anHourLater = `--import=data:text/javascript,${encodeURIComponent(
  'globalThis.Date = class extends Date { constructor(...given) { super(...(given.length ? given : [Date.now() + 3_600_000])); } }',
)}`;
const servers = ['primary', 'replica1', 'replica2'];
const companions = ['rw', 'ro', 'exporter'];
const library = { packages: ['postgresql-17-pg-qualstats'], preloadLibraries: ['pg_qualstats'] };
/** Needs a restart, and is no part of a container's definition. */
const ofLibrary = 'pg_qualstats.max';

describe.each(['own', 'standalone'] as const)('in the %s stack,', (kind) => {
  let app: OwnApp;
  let props: object;
  let image: string;
  let backupFolder: string;
  const named = (...names: string[]) => names.map((name) => `${app.prefix}-${name}`);
  const one = (name: string) => `${app.prefix}-${name}`;
  const catalog = { roles: { shop: { connectionLimit: 7 } }, databases: { shop: { owner: 'shop' } } };

  function declare(more: object): void {
    const config = { app: 'node node_modules/pgraft-cluster/scripts/synth.mjs', context: { ...props, ...more } };
    if (kind === 'own') app.declare('db', config.context);
    else writeFileSync(join(app.directory, 'cdktf.json'), JSON.stringify(config));
  }

  /** In a user's app, the other commands get a new checkout without Terraform. */
  async function type(command: string): Promise<Ended> {
    const isBare = kind === 'own' && command !== stackDeploy;
    if (isBare) rmSync(join(app.directory, '.pgraft'), { recursive: true, force: true });
    const env = { ...app.env, PGRAFT_PREFIX: app.prefix, ...(isBare && { TERRAFORM_BINARY_NAME: 'no-terraform' }) };
    return run('sh', ['-c', command], { cwd: app.directory, env });
  }

  async function must(command: string): Promise<void> {
    const { status, output } = await type(command);
    expect(status, output).toBe(0);
  }

  const deploy = async () => (kind === 'own' ? app.mustDeploy() : must(start));
  const status = async () => (await type('npx --no-install pgraft-cluster status')).stdout;

  /** The commands in the line of the status that names `fault`. */
  async function adviceFor(fault: string, look = status): Promise<string[]> {
    const lineIn = (page: string) => page.split('\n').find((line) => line.startsWith('- ') && line.includes(fault));
    const page = await eventually(fault, look, (text) => lineIn(text) !== undefined, 60_000);
    return lineIn(page)?.match(commands) ?? [];
  }

  /** @param fault may be a warning, beside which the cluster is healthy */
  async function expectHealth(fault = start): Promise<void> {
    const isWell = (page: string) =>
      /^Cluster is healthy/m.test(page) && !page.includes(start) && !page.includes(fault);
    await eventually('health', status, isWell, 60_000);
    expect(await app.sql('select count(*) from kept')).toBe('1000');
  }

  async function follow(fault: string, expected: readonly unknown[]): Promise<void> {
    const advice = await adviceFor(fault);
    expect(advice).toEqual(expected);
    for (const command of advice) await must(command);
    await expectHealth(fault);
  }

  async function sendTls(state: TlsState, names: readonly string[]): Promise<void> {
    const programs = {
      server: ['node', serverLines],
      pooler: ['pooler', poolerLines],
      exporter: ['exporter', exporterLines],
    } as const;
    for (const name of names) {
      const [program, lines] = programs[servers.includes(name) ? 'server' : name === 'exporter' ? name : 'pooler'];
      const send = `printf %s "$1" | docker exec --interactive "$0" pgraft-${program} tls`;
      await mustRun('sh', ['-c', send, one(name), lines(state)]);
    }
  }

  /** Runs `script` in the volume of a stopped server, and starts that again. */
  async function damage(name: string, script: string): Promise<void> {
    await docker('stop', one(name));
    const volume = ['--volume', `${one(name)}-data:/volume`, '--workdir', '/volume'];
    await docker('run', '--rm', '--network', 'none', ...volume, '--entrypoint', 'sh', image, '-c', script);
    await docker('start', one(name));
  }

  async function tlsOfServers() {
    const state = readServerLines(await docker('exec', one('primary'), 'pgraft-node', 'secret', 'tls'));
    if (state === undefined) throw new Error('the server has no TLS');
    return state;
  }

  beforeAll(async () => {
    app = await OwnApp.open();
    backupFolder = mkdtempSync(join(tmpdir(), `${app.prefix}-backups-`));
    await mustRun('chown', ['999', backupFolder]);
    const bind = ['type=none', 'o=bind', `device=${backupFolder}`].flatMap((option) => ['--opt', option]);
    await docker('volume', 'create', ...bind, one('backups'));
    const postgresSettings = { work_mem: '9MB', max_prepared_transactions: 2, [ofLibrary]: 2000 };
    const features = {
      backup: true,
      tls: true,
      requireTls: true,
      protectData: true,
      logicalReplication: true,
      postgresSettings,
      ...library,
    };
    const [port, sessionPort, metrics] = [await app.takePorts(), await app.takePorts(), await app.takePorts()];
    const beside = { pooler: { port, sessionPort }, exporter: { port: metrics } };
    props = { ...(await app.clusterPorts()), prefix: app.prefix, nodes: 3, ...features, ...beside };
    declare(catalog);
    await deploy();
    image = await docker('inspect', '--format', '{{.Config.Image}}', one('primary'));
    await app.sql('create table kept as select generate_series(1, 1000) as id');
    // before that, a lost archive is begun again without a command
    await eventually('the first backup', status, (page) => /^Last backup: .* ago/m.test(page), 120_000);
  }, 600_000);
  afterAll(async () => {
    await app.close();
    rmSync(backupFolder, { recursive: true, force: true });
  });
  beforeEach(({ onTestFailed }) => {
    onTestFailed(async () => {
      console.info(await status());
    });
  });

  it('a stopped cluster comes back', async () => {
    await docker('stop', ...named(...companions, ...servers));
    expect(await adviceFor(`${one('primary')}: the container is exited`)).toEqual([`docker start ${one('primary')}`]);
    await follow(`${one('rw')}: the container is exited`, [start]);
  });

  it('a paused server, and one that is off the network, come back', async () => {
    await docker('pause', one('replica2'));
    await follow('is paused', [`docker unpause ${one('replica2')}`]);
    await docker('network', 'disconnect', one('network'), one('replica2'));
    await follow('cut off', [`docker network connect --alias ${app.prefix} ${one('network')} ${one('replica2')}`]);
  });

  it('containers whose network Docker has forgotten come back with their aliases, stopped or running', async () => {
    const cut = named('replica2', ...companions);
    await docker('stop', ...cut);
    // Docker 29.0 to 29.9 do this when they cannot publish a port
    for (const container of cut) await docker('network', 'disconnect', one('network'), container);
    await docker('start', ...named('ro', 'exporter'));
    expect(await adviceFor(`${one('replica2')}: the container is exited`)).toEqual([
      `docker network connect --alias ${app.prefix} ${one('network')} ${one('replica2')}`,
      `docker start ${one('replica2')}`,
    ]);
    await follow(`${one('ro')}: cut off`, [start]);
    const aliases = '{{range .NetworkSettings.Networks}}{{json .Aliases}}{{end}}';
    expect(JSON.parse(await docker('inspect', '--format', aliases, one('replica2')))).toContain(app.prefix);
    // nothing is stopped this time
    await docker('network', 'disconnect', one('network'), one('rw'));
    await follow(`${one('rw')}: cut off`, [start]);
  });

  it('an emptied volume gets the data, the backup settings and the declaration', async () => {
    await damage('replica2', 'find . -mindepth 1 -delete');
    await follow('its volume is empty', [start]);
    const files = ['records/declaration.json', 'backup.d/store.conf'].map(
      (file) => `/var/lib/postgresql/cluster/${file}`,
    );
    await docker('exec', one('replica2'), 'ls', ...files);
  });

  it('damaged secrets are sent again', async () => {
    await damage('replica1', 'echo damaged >cluster/raft.key');
    await follow('is damaged or gone', [start]);
  });

  it('holders, companions, settings and roles that were changed by hand are as declared again', async () => {
    await docker('rm', '--force', ...(await holdersOf(app.prefix)));
    await app.sql("alter role pgraft_pooler password 'x'; alter role pgraft_exporter password 'x'");
    await docker('restart', ...named(...companions));
    await app.sql('alter role shop connection limit 1');
    for (const server of named(...servers))
      await docker('exec', server, 'sh', '-c', `echo "work_mem = '1MB'" | pgraft-node settings`);
    expect(await app.sql('show work_mem')).toBe('1MB');
    expect(await adviceFor(`${one('rw')}: `)).toEqual([start]);
    expect(await adviceFor(`${one('exporter')}: `)).toEqual([start]);
    await follow('no running container protects', [start]);
    expect(await app.sql('show work_mem')).toBe('9MB');
    expect(await app.sql("select rolconnlimit from pg_roles where rolname = 'shop'")).toBe('7');
  });

  it.each([start, 'npx --no-install pgraft-cluster rotate-tls'])(
    '%s renews a certificate that expires soon',
    async (command) => {
      const state = await tlsOfServers();
      const order = { prefix: app.prefix, names: namesOf(firstIn(state.certificate)), signer: signerOf(state) };
      const old = await issueCertificate({ ...order, now: Date.now() - 720 * dayMs });
      await sendTls({ ...state, ...old }, servers);
      expect(await adviceFor('the TLS certificate expires')).toEqual(['npx --no-install pgraft-cluster rotate-tls']);
      await must(command);
      expect(validityOf(firstIn((await tlsOfServers()).certificate)).to).toBeGreaterThan(Date.now() + 700 * dayMs);
      await expectHealth();
    },
  );

  it('a CA that expires soon is replaced', async () => {
    const state = await tlsOfServers();
    const order = { prefix: app.prefix, names: namesOf(firstIn(state.certificate)) };
    const signer = await issueCertificate({ ...order, now: Date.now() - 7300 * dayMs });
    const old = await issueCertificate({ ...order, signer });
    await sendTls({ ...state, ...old }, [...servers, ...companions]);
    await follow('the CA of the TLS certificate expires', ['npx --no-install pgraft-cluster rotate-tls --new-ca']);
  });

  it('a pooler that admits clients without TLS refuses them again', async () => {
    await sendTls({ ...(await tlsOfServers()), clients: 'allow' }, ['rw']);
    await follow(`${one('rw')} accepts clients without TLS`, [start]);
  });

  it('a declared setting that waits for a restart comes into force', async () => {
    const standby = one(await app.sql("select min(split_part(application_name, '_', 1)) from pg_stat_replication"));
    const set = async (value: number) =>
      docker('exec', standby, 'sh', '-c', `echo "${ofLibrary} = '${value}'" | pgraft-node settings`);
    const shown = async () => (await run('docker', ['exec', standby, 'psql', '-XAtc', `show ${ofLibrary}`])).stdout;
    await set(1500);
    await docker('restart', standby);
    await eventually('the other value', shown, (value) => value === '1500\n', 60_000);
    await set(2000);
    await follow(`setting ${ofLibrary} waits for a restart`, [start]);
    expect(await shown()).toBe('2000\n');
  });

  it('slots that hold WAL back, or would not survive a failover, are dropped', async () => {
    const drop = (slot: string): unknown => expect.stringContaining(`pg_drop_replication_slot('${slot}')`);
    await app.sql("select pg_create_logical_replication_slot('plain', 'pgoutput')");
    await follow('can lose the logical slot plain', [drop('plain')]);
    await app.sql("select pg_create_physical_replication_slot('left_over', true)");
    const segments = "pg_size_bytes('272MB') / pg_size_bytes(current_setting('wal_segment_size'))";
    await app.sql(
      `select pg_logical_emit_message(false, 'test', ''), pg_switch_wal() from generate_series(1, ${segments})`,
    );
    await follow('the replication slot left_over holds', [drop('left_over')]);
  });

  it('old transactions are ended', async () => {
    const later = async () =>
      (await type(`NODE_OPTIONS="${anHourLater}" npx --no-install pgraft-cluster status`)).stdout;
    await app.sql("begin; delete from kept; prepare transaction 'it''s old'");
    const session = app.sql('select pg_sleep(600)').then(String, String);
    for (const fault of ['the prepared transaction', 'has had a transaction open']) {
      const advice = await adviceFor(fault, later);
      expect(advice).toHaveLength(1);
      for (const command of advice) await must(command);
      expect(await later()).not.toContain(fault);
    }
    expect(await session).toContain('terminating connection due to administrator command');
    await expectHealth();
  });

  it('damaged pages of the primary are replaced, and the backup and the verification that found them', async () => {
    await app.sql('vacuum freeze kept');
    await app.sql('checkpoint');
    const [primary, file] = [await app.primary(), await app.sql("select pg_relation_filepath('kept')")];
    await docker('exec', primary, 'sh', '-c', fill(4096, 64)(`/var/lib/postgresql/${major}/main/${file}`));
    // PostgreSQL counts only the damage that it reads itself
    await app.sql(`create extension pg_buffercache;
      select pg_buffercache_evict(bufferid) from pg_buffercache where relfilenode = pg_relation_filenode('kept');
      drop extension pg_buffercache`);
    await expect(app.sql('select count(*) from kept')).rejects.toThrow('invalid page');
    const [backup, verify] = [
      'npx --no-install pgraft-cluster backup --full',
      'npx --no-install pgraft-cluster verify',
    ];
    for (const command of [backup, verify]) expect((await type(command)).status).toBe(1);
    expect(await adviceFor('has pages with wrong checksums')).toEqual([
      'npx --no-install pgraft-cluster reinit',
      backup,
    ]);
    expect(await adviceFor('the last verification of the data failed')).toEqual([verify]);
    const advice = await adviceFor('pages of its data are damaged');
    expect(advice).toEqual([
      'npx --no-install pgraft-cluster switchover',
      `npx --no-install pgraft-cluster reinit ${primary.slice(app.prefix.length + 1)}`,
    ]);
    const since = new Date().toISOString();
    for (const command of advice) await must(command);
    expect((await run('docker', ['logs', '--since', since, primary])).output).toContain('the data is a new copy');
    for (const command of [backup, verify]) await must(command);
    await expectHealth();
  });

  it('a missing server is recreated', async () => {
    await docker('rm', '--force', one('replica2'));
    if (kind === 'own') {
      const refused = await type(start);
      expect(refused.stderr).toMatch(new RegExp(`only Terraform can recreate ${one('replica2')}.*${stackDeploy}`));
      expect(refused.status).toBe(1);
    }
    await follow('the container is missing', [kind === 'own' ? stackDeploy : start]);
  });

  it('a network that was removed is recreated', async () => {
    await docker('stop', ...named(...companions, ...servers));
    await docker('network', 'rm', one('network'));
    if (kind === 'standalone') return follow('its network was removed', [start]);
    expect(await adviceFor('its network was removed')).toEqual([start, stackDeploy]);
    expect((await type(start)).stderr).toContain(stackDeploy);
    await must(stackDeploy);
    await expectHealth();
  });

  it('a paused replay and a changed password of postgres are undone', async () => {
    const standby = await app.sql("select min(split_part(application_name, '_', 1)) from pg_stat_replication");
    await docker('exec', one(standby), 'psql', '-U', 'postgres', '-c', 'select pg_wal_replay_pause()');
    await follow('replay is paused', [
      `npx --no-install pgraft-cluster psql ${standby} -- -c "select pg_wal_replay_resume()"`,
    ]);
    await app.sql("alter role postgres password 'by hand'");
    await follow('the password of role postgres was changed', [expect.stringContaining('alter role postgres')]);
  });

  it("an outdated extension is updated, and a pooler's former certificate replaced", async () => {
    const former = await tlsOfServers();
    await must('npx --no-install pgraft-cluster rotate-tls');
    await sendTls(former, ['rw']);
    await app.sql("drop extension pgraft; create extension pgraft version '1.0'");
    expect(await adviceFor('extensions must be updated')).toEqual([start]);
    await follow('shows a former certificate', [start]);
  });

  it('a lost archive is begun again', async () => {
    await must('npx --no-install pgraft-cluster backup');
    await docker('exec', one('primary'), 'sh', '-c', 'rm -r /var/lib/pgbackrest/*');
    expect((await type('npx --no-install pgraft-cluster backup')).status).toBe(1);
    await follow('the archive is missing', ['npx --no-install pgraft-cluster backup --new-archive']);
  });

  it('a cluster whose backup folder is gone goes on, with a new archive', async () => {
    await docker('stop', ...named(...servers), ...(await holdersOf(app.prefix)));
    rmSync(backupFolder, { recursive: true });
    for (const server of named(...servers)) expect((await run('docker', ['start', server])).status).toBe(1);
    for (const server of named(...servers)) {
      const advice = await adviceFor(`${server}: the container is exited`);
      expect(advice).toEqual([`install -d -o 999 ${backupFolder}`, `docker start ${server}`]);
      for (const command of advice) await must(command);
    }
    // first, since start fails while the cluster is not healthy
    const newArchive = 'npx --no-install pgraft-cluster backup --new-archive';
    expect(await adviceFor('the archive is missing')).toEqual([newArchive]);
    await must(newArchive);
    await follow('no running container protects', [start]);
  });

  it('a lost majority is recovered', async () => {
    await docker('stop', ...named('replica1', 'replica2'));
    for (const name of ['replica1', 'replica2']) await damage(name, 'find . -mindepth 1 -delete');
    expect(await adviceFor('no majority of 3 can come back')).toEqual(['npx --no-install pgraft-cluster recover']);
    expect((await type('npx --no-install pgraft-cluster recover')).stderr).toContain(
      'npx --no-install pgraft-cluster recover primary',
    );
    await must('npx --no-install pgraft-cluster recover primary');
    await expectHealth();
  });

  it('start brings back no role that a deploy has given up', async () => {
    declare({});
    await deploy();
    await app.sql('drop database shop');
    await app.sql('drop role shop');
    await must(start);
    expect(await app.sql("select count(*) from pg_roles where rolname = 'shop'")).toBe('0');
  });

  if (kind === 'own') {
    it('start leaves the plan empty, and neither it nor adopt or destroy makes a second state', async () => {
      declare({ protectData: false });
      await deploy();
      await must(start);
      const before = await app.servers();
      // a folder that has no app, so only the servers can tell
      const config = join(app.directory, 'cdktf.json');
      await mustRun('mv', [config, `${config}.aside`]);
      for (const command of [['adopt'], ['destroy', '--yes']]) {
        const { status: exit, stderr } = await app.command(command);
        expect(stderr).toMatch(/belongs to a stack of your own.*npx --no-install pgraft-cluster deploy/);
        expect(exit).toBe(1);
      }
      await mustRun('mv', [`${config}.aside`, config]);
      expect(existsSync(join(app.directory, '.pgraft', app.prefix, 'terraform.cluster.tfstate'))).toBe(false);
      expect(await app.servers()).toEqual(before);
      expect((await app.plan()).stdout).toContain('No changes.');
    });
  }
});
