/** The examples as they are, but for names and ports, from the package, on real servers. The one for CI needs test hosts. */
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { awaitUnlocked, objectsWith, removeAbandonedObjects, removeObjectsWith } from '../support/docker-objects.js';
import { eventually } from '../support/eventually.js';
import { ensureImage } from '../support/image.js';
import { anotherCheckout, unpackedProject, userEnvironment } from '../support/packed-project.js';
import { releasePorts, takePorts } from '../support/ports.js';
import { docker, mustRun } from '../support/shell.js';

const examples = join(import.meta.dirname, '..', '..', 'examples');
const prefix = `pgtest-${process.pid}`;
/** As the examples have them. */
const names = ['shop-db', 'audit-db', 'shop-web'];
const givenPorts = ['postgresPort: 5432', 'postgresPort: 5442', 'raftPort: 7001', 'raftPort: 7011', 'external: 8080'];
/** Of each, as many servers as a cluster here has. */
const servers = 5;

let project: string;
let ports: number[];
let env: Record<string, string | undefined>;

beforeAll(async () => {
  await removeAbandonedObjects();
  ensureImage();
  ports = await takePorts(17600, 17690, servers * givenPorts.length);
  project = await unpackedProject(`${prefix} examples`);
  env = userEnvironment(project);
});
afterEach(async () => {
  await removeObjectsWith(`name=${prefix}-`);
});
afterAll(() => {
  releasePorts(ports);
  rmSync(project, { recursive: true, force: true });
});

/** With names and ports of this test's own. */
function translated(text: string): string {
  const renamed = names.reduce((rest, name) => rest.replaceAll(name, `${prefix}-${name}`), text);
  return givenPorts.reduce(
    (rest, given, index) => rest.replace(given, given.replace(/\d+/, String(ports[index * servers]))),
    renamed,
  );
}

/** A checkout that has the example. */
function checkOut(example: string, name = example): string {
  const checkout = anotherCheckout(project, name);
  cpSync(join(examples, example), checkout, { recursive: true });
  for (const file of readdirSync(checkout).filter((name) => name.endsWith('.ts'))) edit(checkout, translated, file);
  return checkout;
}

function edit(checkout: string, change: (text: string) => string, file = 'main.ts'): void {
  const path = join(checkout, file);
  const text = readFileSync(path, 'utf8');
  const changed = change(text);
  expect(changed, path).not.toBe(text);
  writeFileSync(path, changed);
}

const unprotected = (text: string) => text.replaceAll('protectData: true', 'protectData: false');

const cdktf = async (cwd: string, action: 'deploy' | 'destroy') =>
  mustRun('npx', ['cdktf', action, '--auto-approve'], { cwd, env });

/** What cdktf does, without the seconds that it takes to begin. */
async function terraform(checkout: string, action: 'apply' | 'destroy'): Promise<void> {
  await mustRun('node', ['--import', 'tsx', 'main.ts'], { cwd: checkout, env });
  const cwd = join(checkout, 'cdktf.out', 'stacks', 'databases');
  const program = process.env['TERRAFORM_BINARY_NAME'] ?? 'terraform';
  await mustRun(program, ['init', '-input=false'], { cwd, env });
  await mustRun(program, [action, '-auto-approve', '-input=false'], { cwd, env });
}

async function left(): Promise<string[]> {
  for (const name of names) await awaitUnlocked(`${prefix}-${name}`);
  return (await Promise.all(names.map(async (name) => objectsWith(`name=${prefix}-${name}`)))).flat();
}

describe('web-application', () => {
  /** @returns its number */
  const visit = async () => {
    const answer = await (await fetch(`http://127.0.0.1:${ports[4 * servers]}`)).text();
    return Number(/^visit (\d+)\n$/.exec(answer)?.[1]);
  };

  const fourRuns = { timeout: 10 * 60_000 };

  it('counts its visits, also while the primary is killed and the cluster grows', fourRuns, async () => {
    const checkout = checkOut('web-application');
    await cdktf(checkout, 'deploy');
    // asked inside: Docker's proxy accepts a connection before the application listens, and fetch() may never return from it
    const connect = ['python3', '-c', 'import socket; socket.create_connection(("127.0.0.1", 8080)); print("open")'];
    await eventually(
      'the application to listen',
      async () => docker('exec', `${prefix}-shop-web`, ...connect),
      Boolean,
      60_000,
    );
    const first = await visit();
    expect(first).toBe(1);
    expect(await docker('exec', `${prefix}-shop-web`, 'cat', '/run/db/session_url')).toContain(
      `@${prefix}-shop-db-rw:5433/app`,
    );

    await docker('kill', `${prefix}-shop-db-primary`);
    expect(await visit()).toBe(first + 1);
    await docker('start', `${prefix}-shop-db-primary`);

    const identity = async () => docker('inspect', '--format', '{{.Id}}', `${prefix}-shop-web`);
    const before = await identity();
    edit(checkout, (text) => text.replace('nodes: 3', 'nodes: 5'));
    await cdktf(checkout, 'deploy');
    expect(await identity()).toBe(before);
    expect(await docker('exec', `${prefix}-shop-web`, 'cat', '/run/db/url')).toContain(
      `${prefix}-shop-db-replica4:5432/app`,
    );
    expect(await visit()).toBe(first + 2);
    // no password is where others can read it
    const [, password = ''] =
      /app:([^@]+)@/.exec(await docker('exec', `${prefix}-shop-web`, 'cat', '/run/db/url')) ?? [];
    expect(password).toHaveLength(43);
    expect(readFileSync(join(checkout, 'terraform.shop.tfstate'), 'utf8')).not.toContain(password);

    edit(checkout, unprotected);
    await cdktf(checkout, 'deploy');
    await cdktf(checkout, 'destroy');
    expect(await left()).toEqual([]);
  });
});

describe('two-clusters', () => {
  const sql = async (name: string, text: string) =>
    docker('exec', `${prefix}-${name}-primary`, 'psql', '-U', 'postgres', '-d', 'app', '-XAtc', text);
  const client = `${prefix}-client`;
  const objectsOf = async (name: string) => objectsWith(`label=pgraft.cluster=${prefix}-${name}`);

  it('come up side by side; one that leaves the stack is removed, and can come again', async () => {
    const checkout = checkOut('two-clusters');
    edit(checkout, (text) => text.replace('nodes: 3', 'nodes: 1')); // as good here, and sooner there
    // beside something of the user's own
    edit(checkout, (text) =>
      `import { Container } from '@cdktf/provider-docker/lib/container/index.js';\n${text}`.replace(
        'app.synth();',
        `new Container(stack, 'client', { name: '${client}', image: 'debian:trixie-slim', mustRun: false,
           networksAdvanced: [{ name: shop.network }], dependsOn: [shop] });
         app.synth();`,
      ),
    );
    await terraform(checkout, 'apply');
    edit(checkout, unprotected);
    const both = readFileSync(join(checkout, 'main.ts'), 'utf8');
    await terraform(checkout, 'apply');
    expect([await sql('shop-db', 'SHOW work_mem'), await sql('audit-db', 'SHOW work_mem')]).toEqual(['16MB', '4MB']);

    await sql('shop-db', 'CREATE TABLE kept AS SELECT 42 AS answer');
    const identity = async () =>
      docker('inspect', '--format', '{{.Id}} {{.State.StartedAt}}', `${prefix}-shop-db-primary`);
    const before = await identity();
    edit(checkout, (text) => text.replace(/const audit = [^;]*;/, '').replace(/.*audit\.url.*/, ''));
    await terraform(checkout, 'apply');
    expect(await objectsOf('audit-db')).toEqual([]);
    expect(await identity()).toBe(before);
    const networks = '{{range $name, $_ := .NetworkSettings.Networks}}{{$name}}{{end}}';
    expect(await docker('inspect', '--format', networks, client)).toBe(`${prefix}-shop-db-network`);

    edit(checkout, () => both);
    await terraform(checkout, 'apply');
    expect([await sql('audit-db', 'SELECT 1'), await sql('shop-db', 'SELECT answer FROM kept')]).toEqual(['1', '42']);
    await terraform(checkout, 'destroy');
    expect(await left()).toEqual([]);
  });
});
