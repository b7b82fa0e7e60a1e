/** The commands in the apps of the guides, with the package, the real Terraform and an HTTP backend. No machine answers. */
import { spawn, type ChildProcess } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { delimiter, join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { copyExample, stepsOf, type Given, type JobName } from '../support/ci-jobs.js';
import { branchAtHead } from '../support/gitlab-branch.js';
import { anotherCheckout, unpackedProject, userEnvironment } from '../support/packed-project.js';
import { blockIn } from '../support/page-blocks.js';
import { releasePorts, takePorts } from '../support/ports.js';
import { run, type RunOptions } from '../support/shell.js';
import { openTerminal } from '../support/terminal.js';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const repository = join(import.meta.dirname, '..', '..');
const login = { TF_HTTP_USERNAME: 'deploy', TF_HTTP_PASSWORD: 'writes' };
const ofMain = { STATE_WRITE_PASSWORD: 'writes' };
const secrets = { open: { STATE_READ_PASSWORD: 'reads' }, staging: ofMain, production: ofMain };
const recipients = [await identityToRecipient(await generateIdentity())];

let project: string;
let ports: number[];
let server: ChildProcess;
let checkouts = 0;

beforeAll(async () => {
  project = await unpackedProject('pgraft-installed-app');
  mkdirSync(join(project, 'bin'));
  const silent = { docker: 'Cannot connect to the Docker daemon', ssh: 'ssh: connect to host: Connection refused' };
  for (const [name, error] of Object.entries(silent))
    writeFileSync(join(project, 'bin', name), `#!/bin/sh\necho '${error}' >&2\nexit 255\n`, { mode: 0o755 });
  ports = await takePorts(22_400, 22_499, 1);
  const args = ['test/hosts/state-server.ts', '127.0.0.1', `${ports[0]}`, 'review:reads', 'deploy:writes'];
  const started = spawn('node', ['--import', 'tsx', ...args], { cwd: repository });
  server = started;
  await once(started.stdout, 'data');
});
afterAll(() => {
  server.kill();
  releasePorts(ports);
  rmSync(project, { recursive: true, force: true });
});

function newCheckout() {
  const folder = anotherCheckout(project, `checkout-${++checkouts}`);
  const usual = {
    ...userEnvironment(project),
    ...branchAtHead(folder),
    GIT_DIR: join(folder, 'origin', '.git'),
    HOME: folder,
    PATH: [join(project, 'bin'), process.env['PATH']].join(delimiter),
    DOCKER_HOST: `unix://${folder}/no-engine.sock`,
  };
  const type = async (script: string, { env = login, ...options }: RunOptions = {}) =>
    run('bash', ['-c', script], { ...options, cwd: folder, env: { ...usual, ...env } });
  return {
    folder,
    type,
    /** Its last step. */
    async job(service: 'github' | 'gitlab', name: JobName, given: Partial<Given> = {}, options: RunOptions = {}) {
      const { script = 'false', env = {} } = stepsOf(service, name, { ...secrets, ...given }).at(-1) ?? {};
      return type(`set -e\n${script}`, { ...options, env });
    },
  };
}

/** The example for CI with empty states. @param more code that has `app` and `cdktf` */
function newTeam(more = '') {
  const backend = `http://127.0.0.1:${ports[0]}/${++checkouts}`;
  const headers = { authorization: `Basic ${btoa('deploy:writes')}` };
  return {
    post: async (path: string, body: string) =>
      (await fetch(`${backend}/${path}`, { method: 'POST', headers, body })).status,
    checkOut() {
      const checkout = newCheckout();
      const edit = (main: string) => `import cdktf from 'cdktf';\n${main.replace('app.synth();', `${more}\n$&`)}`;
      copyExample(checkout.folder, { backend, recipients }, edit);
      return { ...checkout, comment: () => readFileSync(join(checkout.folder, 'plan.md'), 'utf8') };
    },
  };
}

const plan = 'npx --no-install pgraft-cluster plan --state-only --json --markdown plan.md';

describe('an app with staging and production', () => {
  it('has both reviewed in one comment, and is deployed only by stack', async () => {
    const checkout = newTeam().checkOut();
    const { status, output } = await checkout.job('github', 'plan');
    expect(status, output).toBe(0);
    for (const stack of ['staging', 'production'])
      expect(checkout.comment()).toContain(`creates cluster shop-${stack}`);
    const deployed = await checkout.type('npx --no-install pgraft-cluster deploy');
    expect(deployed.stderr).toMatch(/several stacks: .*; choose one, as with --stack/);
    expect(deployed.status).toBe(1);
  });

  it('has no command turn to a standalone cluster in one of its folders', async () => {
    const { folder, type } = newTeam().checkOut();
    const { status, stderr } = await type('mkdir lib && cd lib && npx --no-install pgraft-cluster status');
    expect(stderr).toContain(`this is a folder inside the CDKTF app in ${folder}; run the command in that directory`);
    expect(status).toBe(1);
  });

  it('fails if one stack cannot be planned, and still has the review of the other', async () => {
    const team = newTeam();
    await team.post('shop-production', 'no state');
    const checkout = team.checkOut();
    const { status, stdout, stderr, output } = await checkout.type(plan);
    expect(status, output).toBe(1);
    expect(JSON.parse(stdout)).toMatchObject([
      { stack: 'staging', cluster: 'shop-staging', level: 'careful' },
      { stack: 'production', cluster: 'shop-production', level: 'error' },
    ]);
    expect(stderr).toMatch(/^error: .* of stack production failed/m);
    expect(checkout.comment()).toMatch(/shop-production[^]*\*\*Error\*\*[^]*creates cluster shop-staging/);

    const chosen = await checkout.type(`${plan} --stack staging`);
    expect(chosen.status, chosen.output).toBe(2);
    expect(JSON.parse(chosen.stdout)).toMatchObject([{ cluster: 'shop-staging' }]);
    expect(JSON.parse(chosen.stdout)).not.toHaveProperty('0.stack');
  });

  it('finds a cluster that only the state of a stack has, and names a state that it cannot read', async () => {
    const checkout = newTeam(`
      const former = new cdktf.TerraformStack(app, 'former');
      former.addOverride('terraform.required_providers.docker', { source: 'kreuzwerker/docker', version: '3.9.0' });
      new cdktf.TerraformStack(app, 'unrelated');
      new cdktf.TerraformStack(app, 'secret');`).checkOut();
    writeFileSync(join(checkout.folder, 'terraform.former.tfstate'), stateWith('old-db'));
    writeFileSync(join(checkout.folder, 'terraform.secret.tfstate'), 'no state');
    const { status, stdout, output } = await checkout.type(plan);
    expect(status, output).toBe(3);
    const reviews = JSON.parse(stdout) as { stack: string; level: string }[];
    expect(reviews.map(({ stack, level }) => `${stack}: ${level}`).sort()).toEqual([
      'former: dangerous',
      'production: careful',
      'staging: careful',
    ]);
    expect(checkout.comment()).toContain('stack secret: its state cannot be read');
  });
});

/** What a removal that has failed at the volumes leaves of a cluster. */
function stateWith(prefix: string): string {
  const input = { value: { hook: 'guard', prefix }, type: ['object', { hook: 'string', prefix: 'string' }] };
  const volume = `${prefix}-primary-data`;
  const resources = [
    ['terraform.io/builtin/terraform', 'terraform_data', 'guard', { id: '1', input, output: input }] as const,
    [
      'registry.terraform.io/kreuzwerker/docker',
      'docker_volume',
      'primary_data',
      { id: volume, name: volume },
    ] as const,
  ].map(([provider, type, name, attributes]) => ({
    mode: 'managed',
    type,
    name: `${prefix}-${name}`,
    provider: `provider["${provider}"]`,
    instances: [{ schema_version: type === 'docker_volume' ? 1 : 0, attributes }],
  }));
  return JSON.stringify({ version: 4, terraform_version: '1.9.0', serial: 1, lineage: 'former', resources });
}

describe("the state's lock", () => {
  const lock = JSON.stringify({ ID: 'of-a-killed-job' });

  it('is left alone by a deploy, whose commands remove it from a new checkout', async () => {
    const team = newTeam();
    await team.post('shop-staging/lock', lock);
    const { status, stderr, output } = await team.checkOut().job('github', 'staging');
    expect(status, output).toBe(1);
    expect(stderr).toMatch(/force-unlock -force of-a-killed-job\n$/);
    expect(await team.post('shop-staging/lock', lock)).toBe(423);

    const unlocked = await team.checkOut().type(stderr.trimEnd().split('\n').slice(-2).join('\n'));
    expect(unlocked.status, unlocked.output).toBe(0);
    expect(await team.post('shop-staging/lock', lock)).toBe(200);
  });

  it.each(['github', 'gitlab'] as const)('is removed by the manual job of %s, for one stack', async (service) => {
    const team = newTeam();
    const takeBoth = async () => [
      await team.post('shop-staging/lock', lock),
      await team.post('shop-production/lock', lock),
    ];
    await takeBoth();
    const { status, output } = await team
      .checkOut()
      .job(service, 'unlock', { lock: { stack: 'staging', id: 'of-a-killed-job' } });
    expect(status, output).toBe(0);
    expect(await takeBoth()).toEqual([200, 423]);
  });

  it('is released by a job that is cancelled while it plans', async () => {
    // Terraform holds the lock while it waits for this data source
    const slow = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => void slow.close());
    await once(slow, 'listening');
    const address = `http://127.0.0.1:${(slow.address() as AddressInfo).port}`;
    const team = newTeam(
      `new cdktf.DataTerraformRemoteStateHttp(app.node.findChild('staging'), 'slow', { address: '${address}' });`,
    );
    let shell = 0;
    let isCancelled = false;
    slow.on('request', (_, response: ServerResponse) => {
      if (!isCancelled) process.kill(shell, 'SIGTERM');
      isCancelled = true;
      response.writeHead(404, { connection: 'close' }).end();
    });
    const { status, output } = await team.checkOut().job('github', 'staging', {}, { started: (pid) => (shell = pid) });
    expect([status, output]).toEqual([143, 'error: interrupted\n']);
    expect(await team.post('shop-staging/lock', lock)).toBe(200);
  });
});

it.each(['deploy', 'status'])('%s says what to export for the engine of a docker context', async (command) => {
  const { folder, type } = newCheckout();
  writeFileSync(join(folder, 'cdktf.json'), blockIn('guide/own-stack.md', 'First steps', 'json'));
  writeFileSync(join(folder, 'main.ts'), blockIn('guide/own-stack.md', 'First steps', 'ts'));
  const [config, Host] = [join(folder, '.docker'), `unix://${folder}/colima.sock`];
  const meta = join(config, 'contexts', 'meta', createHash('sha256').update('colima').digest('hex'));
  mkdirSync(meta, { recursive: true });
  writeFileSync(join(meta, 'meta.json'), JSON.stringify({ Endpoints: { docker: { Host } } }));
  writeFileSync(join(config, 'config.json'), JSON.stringify({ currentContext: 'colima' }));
  // with a version, every request is left to the docker that finds no engine, whatever listens at the default socket
  const env = { DOCKER_CONFIG: config, DOCKER_HOST: undefined, DOCKER_CONTEXT: undefined, DOCKER_API_VERSION: '1.44' };
  const { status, stderr, output } = await type(`npx --no-install pgraft-cluster ${command}`, { env });
  expect(status, output).toBe(1);
  expect(stderr).toContain(
    `ignores the docker context colima. For that engine, give the provider no host, and run: export DOCKER_HOST=${Host}\n`,
  );
});

describe('init', () => {
  const program = 'node_modules/.bin/pgraft-cluster';
  const synthesize = 'node --import tsx main.ts';

  /** With a package.json of its own, which init may change. */
  function newProject(manifest = '{ "type": "module" }') {
    const checkout = newCheckout();
    rmSync(join(checkout.folder, 'package.json'));
    writeFileSync(join(checkout.folder, 'package.json'), manifest);
    const succeed = async (script: string, options?: RunOptions) => {
      const { status, output } = await checkout.type(`set -e\n${script}`, options);
      expect(status, output).toBe(0);
    };
    const read = (...path: string[]) => readFileSync(join(checkout.folder, ...path), 'utf8');
    return { ...checkout, succeed, read, stack: (name: string) => read('cdktf.out/stacks', name, 'cdk.tf.json') };
  }

  it('leaves the directory as it was if it has no terminal and no name', async () => {
    const { folder, type } = newProject();
    const before = readdirSync(folder);
    const { status, stderr } = await type(`${program} init`);
    expect([status, stderr]).toEqual([1, expect.stringMatching(/^error: .*no terminal.*--name shop-db\n$/)]);
    expect(readdirSync(folder)).toEqual(before);
  });

  it('writes apps that have the right types and run, and a workflow that reviews its app', async () => {
    const local = newProject('{}');
    const terminal = openTerminal(`${program} init`, { cwd: local.folder, columns: 120, rows: 40 });
    onTestFinished(() => {
      terminal.close();
    });
    for (const [question, answer] of Object.entries({ name: 'shop-db', machines: '', bucket: '' })) {
      await terminal.until(`the question for the ${question}`, (output) => output.includes(question), 60_000);
      terminal.type(`${answer}\r`);
    }
    expect(await terminal.end(60_000), terminal.output()).toBe(0);
    await local.succeed(synthesize);
    expect(local.stack('platform')).toContain('shop-db-replica2');

    const team = newProject();
    await team.succeed(
      `${program} init --name shop --hosts deploy@10.0.0.1,deploy@10.0.0.2 --hosts deploy@db3=10.0.0.3 --ci github --firewall 10.0.1.0/24 ` +
        `--bucket shop --endpoint s3.example.com --backend http://127.0.0.1:${ports[0]}/${++checkouts}`,
    );
    const workflow = join(team.folder, '.github/workflows/database.yml');
    const { script = 'false', env = {} } = stepsOf('github', 'plan', secrets, workflow).at(-1) ?? {};
    await team.succeed(script, { env });
    expect(team.read('plan.md')).toContain('creates cluster shop');
    expect(team.stack('production')).toContain('ssh://deploy@db3');

    const inBucket = newProject();
    await inBucket.succeed(
      `${program} init --name shop --hosts 10.0.0.1 --firewall own --bucket shop --endpoint s3.example.com --backend s3://states --heartbeat yes`,
    );

    // one run of the compiler for all three
    writeFileSync(join(team.folder, 'in-bucket.ts'), inBucket.read('main.ts'));
    writeFileSync(join(team.folder, 'local.ts'), local.read('main.ts'));
    await team.succeed('node_modules/.bin/tsc');
    const linted = await run('node', ['--import', 'tsx', 'test/tiers/actionlint.ts', workflow], { cwd: repository });
    expect(linted.status, linted.output).toBe(0);
  });
});

it('the example takes its machines from the output of Terraform', async () => {
  const { folder, type } = newCheckout();
  cpSync(join(repository, 'examples', 'machines-from-terraform'), folder, { recursive: true });
  const edit = (path: string, from: string, to: string) => {
    writeFileSync(join(folder, path), readFileSync(join(folder, path), 'utf8').replace(from, to));
  };
  edit('machines/main.tf', '1 = "10.0.0.1"', '4 = "10.0.0.4"');
  edit('main.ts', "'age1…'", JSON.stringify(recipients[0]));
  edit('main.ts', 'PgraftHost> = {}', "PgraftHost> = { 1: { ssh: 'deploy@10.0.0.1', state: 'lost' } }");
  const save = blockIn('../examples/README.md', 'Machines that are declared in HCL');
  const apply = 'terraform -chdir=machines init\nterraform -chdir=machines apply -auto-approve';
  const { status, output } = await type(`set -e\n${apply}\n${save}node --import tsx main.ts`);
  expect(status, output).toBe(0);
  const { provider, removed } = JSON.parse(
    readFileSync(join(folder, 'cdktf.out/stacks/production/cdk.tf.json'), 'utf8'),
  ) as { provider: { docker: { alias: string; host: string }[] }; removed: unknown };
  expect(provider.docker.map(({ alias, host }) => `${alias} ${host}`)).toEqual(
    [1, 2, 3, 4].map((id) => `shop-production-machine-${id} ssh://deploy@10.0.0.${id}`),
  );
  expect(JSON.stringify(removed)).toContain('shop-production-primary');
});
