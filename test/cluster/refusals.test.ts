/** What a running server would not survive is refused before it is touched, by the review and the hooks alike. */
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { OwnApp } from '../support/own-app.js';
import { failureOf, rulesFor } from '../support/rules.js';
import { docker, mustRun } from '../support/shell.js';
import { throughDocker } from '../support/through-docker.js';

describe('a server whose data uses its packages, libraries and limits', () => {
  let app: OwnApp;
  let base: object;
  let server: string;
  const postgresSettings = { max_prepared_transactions: 10, work_mem: '8MB' };
  const rules = async (changes: object) => rulesFor({ ...base, ...changes });
  const deploy = async (changes: object) => {
    app.declare(app.prefix, { ...base, ...changes });
    return app.deploy();
  };

  beforeAll(async () => {
    app = await OwnApp.open();
    server = `${app.prefix}-primary`;
    const packages = ['postgresql-17-pgvector', 'postgresql-17-cron'];
    base = { prefix: app.prefix, nodes: 1, memory: 512, ...(await app.clusterPorts()), packages, postgresSettings };
    app.declare(app.prefix, base);
    await app.mustDeploy();
    await app.sql("create extension vector; create table t as select '[1,2]'::vector as v");
    await app.sql("begin; insert into t values ('[3,4]'); prepare transaction 'order 7'");
  }, 600_000);
  afterAll(async () => (app as OwnApp | undefined)?.close());

  it('may be deployed as it is, and lose a package that it does not use', async () => {
    const nothing = { refusals: [], unchecked: [], unanswered: [], restarts: [], warnings: [], remarks: [] };
    expect(await rules({})).toEqual({ ...nothing, upgrade: null });
    const { refusals, unchecked } = await rules({ packages: ['postgresql-17-pgvector'], postgresRelease: '17.0' });
    expect(refusals).toEqual([]);
    expect(unchecked.join()).toContain('not built yet');
  });

  it.each([
    ['a package in use', { packages: [] }, 'extension vector in database app needs'],
    [
      'that package, if the new image is not built',
      { packages: [], postgresRelease: '17.0' },
      'extension vector in database app needs',
    ],
    ['the default library', { preloadLibraries: [] }, 'by extension pg_stat_statements in database postgres'],
    ['its slots for prepared transactions', { postgresSettings: {} }, "('order 7' in database app)"],
  ])('may not lose %s', async (_, changes, cause) => {
    expect((await rules(changes)).refusals).toEqual([expect.stringContaining(cause)]);
  });

  it.each([
    ['more memory than the machine has', { memory: 999_999 }, 'memory = 999999 MiB'],
    [
      'a misspelt setting of a library',
      { postgresSettings: { ...postgresSettings, 'pg_stat_statements.trak': 'all' } },
      'invalid configuration parameter name "pg_stat_statements.trak"',
    ],
  ])('may not get %s', async (_, changes, cause) => {
    expect((await rules(changes)).refusals).toEqual([expect.stringContaining(cause)]);
  });

  it('is not touched by a deploy that removes the package, nor by one to a port in use', async () => {
    const before = await app.servers();
    const listener = createServer().listen(0, '127.0.0.1');
    await once(listener, 'listening');
    const { port } = listener.address() as AddressInfo;
    const busy = await deploy({ postgresPort: port }).finally(() => listener.close());
    expect(failureOf(busy)).toContain(`no server was changed: port ${port} (PostgreSQL of ${server}) is in use`);
    expect(failureOf(await deploy({ packages: [] }))).toContain(
      'no server was changed: the new image lacks what the data uses: extension vector in database app',
    );
    expect(await app.servers()).toEqual(before);
    expect(await app.sql('select v from t')).toBe('[1,2]');
  }, 300_000);

  it('is replaced from a checkout without secrets, although Docker is slow to give them', async () => {
    const [directory, asked] = [join(app.directory, 'slow'), join(app.directory, 'asked')];
    const real = (await mustRun('sh', ['-c', 'command -v docker'])).stdout.trim();
    const secrets = join(app.directory, '.pgraft', app.prefix, 'secrets.json');
    // a pass gets them with every reading of a volume, whose script is the input of bash
    const slow = `case "$*" in *superuser.password* | exec*' bash') test -e '${secrets}' || { echo asked >'${asked}'; sleep 11; } ;; esac`;
    mkdirSync(directory);
    writeFileSync(join(directory, 'docker'), `#!/bin/sh\n${slow}\nexec '${real}' "$@"\n`, { mode: 0o755 });
    rmSync(join(app.directory, '.pgraft'), { recursive: true });
    const [before, { PATH, DOCKER_API_VERSION }] = [await app.servers(), app.env];
    Object.assign(app.env, await throughDocker(), { PATH: `${directory}:${PATH ?? ''}` });
    const deployed = await deploy({ sharedMemory: 300 }).finally(() =>
      Object.assign(app.env, { PATH, DOCKER_API_VERSION }),
    );
    expect(deployed.status, deployed.output).toBe(0);
    expect(await app.servers()).not.toEqual(before);
    expect(readFileSync(asked, 'utf8')).toBe('asked\n');
    expect(existsSync(secrets)).toBe(true);
  }, 600_000);

  it('is checked again by a deploy whose settings have passed a trial before', async () => {
    await app.sql("alter system set work_mem = '16MB'");
    const refused = await deploy({ sharedMemory: 301 });
    await app.sql('alter system reset work_mem');
    expect(failureOf(refused)).toContain(`no server was changed: ${server} overrides the declared work_mem`);
  }, 300_000);

  it('is not healthy once its image lacks the library of an extension', async () => {
    await docker('exec', '--user', 'root', server, 'rm', '/usr/lib/postgresql/17/lib/vector.so');
    expect(failureOf(await app.command(['status']))).toContain('extension vector in database app needs');
  });
});
