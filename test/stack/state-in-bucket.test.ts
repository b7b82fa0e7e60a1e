/**
 * The app and the workflows of `init --backend s3://…`, with the real Terraform, MinIO, and the policies of the guide.
 * No machine answers, so a deploy ends after its plan.
 */
import { once } from 'node:events';
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { delimiter, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { workflowPaths } from '../../scripts/init/workflow.js';
import type { Service } from '../../scripts/init/values.js';
import { stepsOf, type JobName } from '../support/ci-jobs.js';
import { branchAtHead } from '../support/gitlab-branch.js';
import { openMinio, type Minio } from '../support/minio.js';
import { anotherCheckout, unpackedProject, userEnvironment } from '../support/packed-project.js';
import { blockIn } from '../support/page-blocks.js';
import { run } from '../support/shell.js';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const bucket = 'shop-state';
const endpoint = 'store.invalid:9443';
const open = { STATE_READ_KEY: 'review', STATE_READ_SECRET: 'only-reads' };
const production = { STATE_WRITE_KEY: 'deploy', STATE_WRITE_SECRET: 'also-writes' };

let project: string;
let minio: Minio;
let checkouts = 0;

beforeAll(async () => {
  project = await unpackedProject('pgraft-state-in-bucket');
  mkdirSync(join(project, 'bin'));
  const silent = { docker: 'Cannot connect to the Docker daemon', ssh: 'ssh: connect to host: Connection refused' };
  for (const [name, error] of Object.entries(silent))
    writeFileSync(join(project, 'bin', name), `#!/bin/sh\necho '${error}' >&2\nexit 255\n`, { mode: 0o755 });
  minio = await openMinio();
  await minio.mc('mb', `store/${bucket}`);
  const policy = JSON.parse(blockIn('guide/team.md', 'The state in a bucket', 'json')) as { Statement: unknown[] };
  const readOnly = { ...policy, Statement: policy.Statement.slice(0, -1) };
  await minio.addUser(production.STATE_WRITE_KEY, production.STATE_WRITE_SECRET, policy);
  await minio.addUser(open.STATE_READ_KEY, open.STATE_READ_SECRET, readOnly);
});
afterAll(async () => {
  rmSync(project, { recursive: true, force: true });
  await minio.close();
});

/** A runner with the files of `init`. Each service has a cluster, and so a state, of its own. */
async function newRunner(service: Service) {
  const folder = anotherCheckout(project, `checkout-${++checkouts}`);
  rmSync(join(folder, 'package.json'));
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  copyFileSync(minio.certificate, join(folder, 'store-ca.pem'));
  const usual = {
    ...Object.fromEntries(Object.entries(userEnvironment(project)).filter(([name]) => !name.startsWith('AWS_'))),
    ...branchAtHead(folder),
    GIT_DIR: join(folder, 'origin', '.git'),
    HOME: folder,
    PATH: [join(project, 'bin'), process.env['PATH']].join(delimiter),
    DOCKER_HOST: `unix://${folder}/no-engine.sock`,
  };
  const type = async (script: string, env = {}) =>
    run('bash', ['-ec', script], { cwd: folder, env: { ...usual, ...env } });
  const { status, output } = await type(
    `node_modules/.bin/pgraft-cluster init --name shop-${service} --hosts deploy@10.0.0.1 --firewall 10.0.1.0/24 --ci ${service} ` +
      `--bucket shop --endpoint ${endpoint} --certificate store-ca.pem --backend s3://${bucket}`,
  );
  expect(status, output).toBe(0);
  const editMain = (found: string, replacement: string) => {
    const main = join(folder, 'main.ts');
    expect(readFileSync(main, 'utf8')).toContain(found);
    writeFileSync(main, readFileSync(main, 'utf8').replace(found, replacement));
  };
  // the backups are in the same store, and init refuses a loopback address for them
  editMain(`https://${endpoint}`, `https://${minio.endpoint}`);
  return {
    folder,
    editMain,
    /** Its last step. */
    async job(name: JobName, { id = '', secrets = production } = {}) {
      const given = { open, production: secrets, lock: { stack: 'production', id } } as const;
      const workflow = join(folder, workflowPaths[service]);
      const { script = 'false', env = {} } = stepsOf(service, name, given, workflow).at(-1) ?? {};
      return type(script, env);
    },
  };
}

/** Starts a deploy, and returns when its Terraform waits for a data source. Terraform holds the state's lock meanwhile. */
async function waitingDeploy(service: Service) {
  const slow = createServer().listen(0, '127.0.0.1');
  await once(slow, 'listening');
  const runner = await newRunner(service);
  const address = `http://127.0.0.1:${(slow.address() as AddressInfo).port}`;
  const source = `new DataTerraformRemoteStateHttp(stack, 'slow', { address: '${address}' });`;
  runner.editMain('{ App, ', '{ App, DataTerraformRemoteStateHttp, ');
  runner.editMain('app.synth();', `${source}\n$&`);

  const released = once(slow, 'release');
  const emptyState = JSON.stringify({ version: 4, serial: 1, lineage: 'slow', outputs: {}, resources: [] });
  slow.on('request', (_, response: ServerResponse) => {
    void released.then(() => response.writeHead(200, { connection: 'close' }).end(emptyState));
  });
  const ended = runner.job('production');
  const finish = async () => {
    slow.emit('release');
    return ended;
  };
  onTestFinished(async () => {
    await finish();
    slow.close();
  });
  const early = await Promise.race([once(slow, 'request').then(() => undefined), ended]);
  expect(early?.output, 'the deploy has ended before its plan').toBeUndefined();
  return { finish };
}

async function objectsOf(service: Service): Promise<string[]> {
  const names = (await minio.mc('find', `store/${bucket}`)).split('\n');
  return names.filter((name) => name.includes(service));
}

describe.each(['github', 'gitlab'] as const)('with the workflow for %s', (service) => {
  const lockFile = `store/${bucket}/shop-${service}.tfstate.tflock`;
  const lock = async () => JSON.parse(await minio.mc('cat', lockFile)) as { ID: string; Who: string };

  it('a second deploy is refused while the first has the lock, and a pull request is still reviewed', async () => {
    const first = await waitingDeploy(service);
    const held = await lock();

    const second = await newRunner(service);
    const { status, stderr, output } = await second.job('production');
    expect(status, output).toBe(1);
    expect(stderr).toContain(`the Terraform state of stack production is locked by ${held.Who} since`);
    expect(stderr).toContain(`force-unlock -force ${held.ID}\n`);

    const reviewer = await newRunner(service);
    const review = await reviewer.job('plan');
    expect(review.status, review.output).toBe(0);
    expect(readFileSync(join(reviewer.folder, 'plan.md'), 'utf8')).toContain(`creates cluster shop-${service}`);
    expect(await lock()).toEqual(held);

    await first.finish();
    expect(await objectsOf(service)).not.toContain(lockFile);
    expect((await second.job('production')).stderr).toContain('Connection refused');
  });

  it('the manual job removes the lock of a killed deploy, but not with the keys of a pull request', async () => {
    const runner = await newRunner(service);
    const id = 'of-a-killed-job';
    writeFileSync(join(runner.folder, 'lock.json'), JSON.stringify({ ID: id }));
    await minio.mc('cp', join(runner.folder, 'lock.json'), lockFile);

    const secrets = { STATE_WRITE_KEY: open.STATE_READ_KEY, STATE_WRITE_SECRET: open.STATE_READ_SECRET };
    expect((await runner.job('unlock', { id, secrets })).output).toContain('AccessDenied');
    expect(await objectsOf(service)).toContain(lockFile);

    const { status, output } = await runner.job('unlock', { id });
    expect(status, output).toBe(0);
    expect(await objectsOf(service)).not.toContain(lockFile);
  });
});
