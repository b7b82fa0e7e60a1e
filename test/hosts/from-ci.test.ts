/** examples/deploy-from-ci by its own steps, each in a new folder, over an HTTP backend. The tests follow each other. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { copyExample, stepsOf, type JobName } from '../support/ci-jobs.js';
import { byDepth } from '../support/depth.js';
import { eventually } from '../support/eventually.js';
import { branchAtHead } from '../support/gitlab-branch.js';
import { ensureImage } from '../support/image.js';
import { anotherCheckout, unpackedProject, userEnvironment } from '../support/packed-project.js';
import { blockIn } from '../support/page-blocks.js';
import { storeKeys } from '../support/s3-store.js';
import { mustRun, run, type Ended } from '../support/shell.js';
import { psql } from './application.js';
import { commandDeadline, hostsSetting } from './operator.js';
import { openRig, type Rig } from './rig.js';
import { operatorAddress } from './rig/network.js';
import { openStore, whileStoreHangs } from './store.js';

vi.setConfig({ testTimeout: commandDeadline, hookTimeout: commandDeadline });

const repository = join(import.meta.dirname, '..', '..');
const statePort = 8090;
const passwords = { STATE_READ_PASSWORD: 'only-reads', STATE_WRITE_PASSWORD: 'also-writes' };

let rig: Rig;
let project: string;
let ssh: string;
/** The constants of main.ts. */
let constants: Record<string, unknown>;
/** Of production. */
let hosts: Record<number, unknown>;
let folders = 0;
const ageKey = await generateIdentity();

beforeAll(async () => {
  rig = await openRig(byDepth({ small: 1, full: 3 }));
  await rig.host(1).load(ensureImage());
  project = await unpackedProject('pgraft-from-ci');
  ssh = (await mustRun('sh', ['-c', 'command -v ssh'])).stdout.trim();
  const { s3 } = await openStore(rig);
  await startBackend();
  hosts = hostsSetting(rig.hosts);
  constants = {
    backend: `http://${operatorAddress}:${statePort}`,
    staging: { hosts: { 1: rig.host(1).ssh }, postgresPort: 5442, raftPort: 7011, healthPort: 8018 },
    firewall: 'own',
    s3,
    recipients: [await identityToRecipient(ageKey)],
  };
});
afterAll(async () => {
  await rig.close();
  rmSync(project, { recursive: true, force: true });
});

/** It ends with the rig. */
async function startBackend(): Promise<void> {
  const log = join(rig.directory, 'backend.log');
  const logins = [`review:${passwords.STATE_READ_PASSWORD}`, `deploy:${passwords.STATE_WRITE_PASSWORD}`];
  const server = ['node', '--import', 'tsx', 'test/hosts/state-server.ts', operatorAddress, `${statePort}`, ...logins];
  const start = ['sh', '-c', 'exec setsid -f "$@" </dev/null >"$0" 2>&1', log, ...server];
  await rig.network.operator.run(start, ['pid'], { cwd: repository });
  const said = () => readFileSync(log, 'utf8');
  await eventually('the backend to listen', said, (text) => text.includes('listening'), 60_000);
}

/** A runner that has nothing but a checkout of the example, with these further props of production. */
function newRunner(props = '') {
  const folder = anotherCheckout(project, `runner-${++folders}`);
  copyExample(folder, { ...constants, production: { hosts } }, (main) =>
    main
      .replace('protectData: true,', "protectData: true, databases: { shop: { owner: 'app' } },")
      .replace("'production', production)", `'production', { ...production, ${props} })`),
  );
  const [home, programs, calls] = ['home', 'bin', 'calls'].map((name) => join(folder, name)) as [
    string,
    string,
    string,
  ];
  for (const directory of [home, programs]) mkdirSync(directory);
  const program = (name: string, line: string) => {
    writeFileSync(join(programs, name), `#!/bin/sh\n[ "$1" = -G ] || echo ${name} >>'${calls}'\n${line}\n`, {
      mode: 0o755,
    });
  };
  // ssh itself would read the real user's directory, whatever HOME says
  program('ssh', `exec '${ssh}' -F '${home}/.ssh/config' "$@"`);
  const branch = branchAtHead(folder);
  const usual = {
    ...userEnvironment(project),
    ...branch,
    HOME: home,
    PATH: [programs, process.env['PATH']].join(delimiter),
    GIT_DIR: join(folder, 'origin', '.git'),
    DOCKER_HOST: `unix://${folder}/no-engine.sock`,
  };
  const type = async (script: string, env = {}): Promise<Ended> => {
    const [first, ...args] = rig.network.operator.enter(['bash', '-ec', script]);
    return run(first, args, { cwd: folder, env: { ...usual, ...env }, deadline: commandDeadline });
  };
  return {
    type,
    /** @returns its last step, or the one that has failed */
    async job(service: 'github' | 'gitlab', name: JobName, more = {}) {
      if (name === 'plan') program('docker', 'exit 1');
      const open = { STATE_READ_PASSWORD: passwords.STATE_READ_PASSWORD };
      const production = {
        ...passwords,
        ...storeKeys,
        SSH_KEY: readFileSync(join(rig.directory, 'key'), 'utf8'),
        SSH_KNOWN_HOSTS: readFileSync(join(rig.directory, 'known_hosts'), 'utf8'),
        ...more,
      };
      let ended: Ended | undefined;
      for (const { script, env } of stepsOf(service, name, { open, staging: production, production }))
        if ((ended?.status ?? 0) === 0) ended = await type(script, env);
      if (ended === undefined) throw new Error(`the job ${name} has no step`);
      return ended;
    },
    comment: () => readFileSync(join(folder, 'plan.md'), 'utf8'),
    /** Which of ssh and docker were started, apart from `ssh -G`, which only reads the configuration. */
    called: () => (existsSync(calls) ? readFileSync(calls, 'utf8') : ''),
  };
}

const asColleague = () => ({ PATH: rig.path, PGRAFT_PREFIX: 'shop-production' });

/** A command of somebody who has the SSH key, and a new checkout. */
async function colleague(command: string): Promise<string> {
  const { status, stdout, output } = await newRunner().type(
    `npx --no-install pgraft-cluster ${command}`,
    asColleague(),
  );
  expect(status, output).toBe(0);
  return stdout.trim();
}

const sql = async (text: string) => colleague(`psql -- -d app -XAtq -c '${text}'`);
const setting = "postgresSettings: { work_mem: '8MB' },";
const drop = "databases: {}, dropDatabases: ['shop'], protectData: false,";

it('refuses a machine whose host key is not the pinned one', async () => {
  const other = `${rig.host(1).address} ${readFileSync(join(rig.directory, 'key.pub'), 'utf8')}`;
  const { status, output } = await newRunner().job('github', 'production', { SSH_KNOWN_HOSTS: other });
  expect(status, output).toBe(1);
  expect(output).toContain('has another host key');
});

it('start creates no standalone cluster under its name, although variables name its machines', async () => {
  const env = { ...asColleague(), PGRAFT_HOSTS: JSON.stringify(hosts) };
  const { status, output } = await newRunner().type('npx --no-install pgraft-cluster start', env);
  expect(output).toContain(
    "cluster shop-production has no server; in the cluster's app, run npx --no-install pgraft-cluster deploy",
  );
  expect(status).toBe(1);
});

it('creates the cluster, which a colleague finds from the code alone', async () => {
  const { status, output } = await newRunner().job('github', 'production');
  expect(status, output).toBe(0);
  expect(output).toContain('creates cluster shop-production');
  await sql('create table orders as select 42 as id; grant select on orders to app');
});

it("deploys staging from the same class, and gives an application production's URL and CA as the guide says", async () => {
  const staged = await newRunner().job('gitlab', 'staging');
  expect(staged.status, staged.output).toBe(0);
  expect(staged.output).toContain('creates cluster shop-staging');

  const ca = join(rig.directory, 'ca-of-application.crt');
  const typed = blockIn('guide/team.md', 'Connect an application').replace('/etc/shop/ca.crt', ca);
  const { status, stdout, output } = await newRunner().type(typed, { PATH: rig.path });
  expect(status, output).toBe(0);
  const [url = '', ...certificate] = stdout.split('\n');
  writeFileSync(ca, certificate.join('\n'));
  const answer = await psql((command) => rig.asOperator(command), url, 'select id from orders');
  expect(answer).toMatchObject({ status: 0, output: '42\n' });
});

it.each(['github', 'gitlab'] as const)(
  'verifies the data and rehearses a restore every week on %s',
  async (service) => {
    await colleague('backup');
    const { status, output } = await newRunner().job(service, 'weekly');
    expect(status, output).toBe(0);
    expect(output).toMatch(/^Backup \S+ can be restored/m);
  },
);

it('reviews a pull request without ssh and docker, and never calls it Safe', async () => {
  const runner = newRunner(setting);
  const { status, output } = await runner.job('github', 'plan');
  expect(status, output).toBe(0);
  expect(runner.comment()).toMatch(/\*\*Unchecked\*\*: .*work_mem.*\n.*→ `8MB`[^]*has asked no machine/);
  expect(runner.called()).toBe('');
});

it('fails a Dangerous pull request, and stops its deploy', async () => {
  const runner = newRunner(drop);
  expect((await runner.job('gitlab', 'plan')).status).toBe(1);
  expect(runner.comment()).toContain('**Dangerous**: drops database shop');
  expect(runner.called()).toBe('');

  const { status, output } = await newRunner(drop).job('gitlab', 'production');
  expect(status, output).toBe(3);
  expect(await sql('select count(*) from pg_database where datname = $$shop$$')).toBe('1');
});

it('deploys what is merged, although the backup store hangs', async () => {
  const { status, output } = await whileStoreHangs(rig, async () => newRunner(setting).job('gitlab', 'production'));
  expect(status, output).toBe(0);
  expect(output).toContain('could not confirm that backups work');
  expect(await sql('show work_mem')).toBe('8MB');
});

it('brings the cluster back after the loss of all machines, with only the age key', async () => {
  const url = await colleague('url');
  await colleague('backup');
  const lost = rig.hosts;
  hosts = {};
  for (const host of lost) {
    await host.powerOff();
    const added = await rig.addHost();
    Object.assign(hosts, { [host.id]: { ssh: host.ssh, state: 'lost' }, [added.id]: added.ssh });
  }
  await rig.host(lost.length + 1).load(ensureImage());

  const restoring = `${setting} restoreFrom: { to: 'latest' },`;
  const reviewer = newRunner(restoring);
  const review = await reviewer.job('github', 'plan');
  expect(review.status, review.output).toBe(0);
  expect(reviewer.comment()).toContain('**Careful**: restores cluster shop-production');

  const { status, output } = await newRunner(restoring).job('github', 'production', { PGRAFT_AGE_KEY: ageKey });
  expect(status, output).toBe(0);
  // the old password, and the old checkout's copy of the CA
  const moved = lost.reduce((text, { id, address }) => text.replace(address, rig.host(id + lost.length).address), url);
  const answer = await psql((command) => rig.asOperator(command), moved, 'select id from orders');
  expect(answer).toMatchObject({ status: 0, output: '42\n' });
});

it('goes on after two of three machines have died, by the advice of the status', async () => {
  const running = rig.hosts.filter(({ id }) => typeof hosts[id] === 'string');
  while (running.length < 3) running.push(await rig.addHost());
  hosts = Object.fromEntries(running.map(({ id, ssh: target }) => [id, target]));
  const grown = await newRunner(setting).job('github', 'production');
  expect(grown.status, grown.output).toBe(0);

  await Promise.all(running.slice(1).map(async (host) => host.powerOff()));
  const type = async (command: string) => newRunner(setting).type(command, asColleague());
  const { output } = await type('npx --no-install pgraft-cluster status');
  const [command = '', marked = ''] =
    /PGRAFT_HOSTS='(.*)' npx --no-install pgraft-cluster recover$/m.exec(output) ?? [];
  expect(command, output).not.toBe('');
  const asked = await type(command);
  const server = /npx --no-install pgraft-cluster recover (\w+)/.exec(asked.stderr)?.[1];
  expect(server, asked.output).toBeDefined();
  const recovered = await type(`${command} ${server ?? ''}`);
  expect(recovered.status, recovered.output).toBe(0);

  hosts = JSON.parse(marked) as typeof hosts;
  const deployed = await newRunner(setting).job('github', 'production');
  expect(deployed.status, deployed.output).toBe(0);
  expect(await colleague('status')).toContain('Cluster is healthy');
  expect(await sql('select id from orders')).toBe('42');
});
