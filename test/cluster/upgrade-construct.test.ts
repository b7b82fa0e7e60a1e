/** Apps that were deployed with the package of 1c339b6, whose addresses followed the construct's path. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { extensionVersion } from '../../cluster/extension.js';
import { readProtection } from '../../scripts/access/protection.js';
import { objectsWith } from '../support/docker-objects.js';
import { OwnApp } from '../support/own-app.js';
import { docker } from '../support/shell.js';
import { askInside, credentialsUrl } from './disaster/construct.js';
import { openEngines } from '../../scripts/access/engines.js';

const released = '1c339b6';
/** Milliseconds for a setup that may have to build the released image. */
const withBuild = 15 * 60_000;
const names = ['primary', 'replica1', 'replica2'];
const rows = 'select count(*), sum(n) from kept';

/** An app of the release with three servers and data. @param declare writes its main file */
async function deployRelease(app: OwnApp, declare: () => void): Promise<void> {
  await app.withRelease(released, async () => {
    declare();
    await app.mustDeploy();
  });
  await app.sql('create table kept as select generate_series(1, 1000) as n');
}

/** Expect Terraform to have printed all of `lines`, in this order. */
function expectInOrder(output: string, lines: readonly string[]): void {
  const found = lines.filter((line) => output.includes(line));
  expect(
    found.toSorted((one, other) => output.indexOf(one) - output.indexOf(other)),
    output,
  ).toEqual(lines);
}

/** Each server went after its Roll hook, and was back before the next one went. */
function expectRollingUpdate(output: string, prefix: string, servers: readonly string[]): void {
  const steps = servers.map((name, index) => [
    `terraform_data.${prefix}-roll${index + 1}: Destruction complete`,
    `docker_container.${prefix}-${name}: Destroying...`,
    `docker_container.${prefix}-${name}: Creation complete`,
  ]);
  const ordered = steps.toSorted(([one = ''], [other = '']) => output.indexOf(one) - output.indexOf(other));
  expectInOrder(output, ordered.flat());
}

async function expectEmptyPlan(app: OwnApp): Promise<void> {
  const { status, output } = await app.terraform('plan', '-detailed-exitcode');
  expect(status, output).toBe(0);
}

describe('a cluster of three servers in a nested scope', () => {
  let app: OwnApp;
  let props: object;
  const nested = (changes: object = {}) => {
    app.write(`new PgraftCluster(new Construct(stack, 'data'), 'db', ${JSON.stringify({ ...props, ...changes })});`, {
      builds: true,
    });
  };

  beforeAll(async () => {
    app = await OwnApp.open();
    props = { prefix: app.prefix, memory: 512, protectData: true, ...(await app.clusterPorts()) };
    await deployRelease(app, nested);
  }, withBuild);
  afterAll(async () => {
    await app.close();
  });

  it('is not moved in the same deploy as the upgrade', async () => {
    const before = await app.servers();
    app.declare('orders', props);
    const { status, output } = await app.deploy();
    expect(status, output).toBe(1);
    expect(output).toContain(`an older version deployed cluster ${app.prefix} at platform/data/db`);
    expect(await app.servers()).toEqual(before);
  });

  it('gets no other prefix in the same deploy as the upgrade', async () => {
    const before = await app.servers();
    nested({ prefix: `${app.prefix}-new` });
    const { status, output } = await app.deploy();
    expect(status, output).toBe(1);
    expect(output.replaceAll(/[\s│]+/g, ' ')).toContain(`Set the prefix back to ${app.prefix} and deploy`);
    expect(await app.servers()).toEqual(before);
  });

  it('is not renamed together with its prefix in the same deploy as the upgrade', async () => {
    const before = await app.servers();
    app.declare('orders', { ...props, prefix: `${app.prefix}-new` });
    const { status, output } = await app.deploy();
    expect(status, output).toBe(1);
    expect(output).toContain(`an older version deployed cluster ${app.prefix} at platform/data/db`);
    expect(await app.servers()).toEqual(before);
  });

  it('has its volumes held after an upgrade that was refused', async () => {
    const before = await app.servers();
    nested({ postgresSettings: { work_mme: '16MB' } });
    const { status, output } = await app.deploy();
    expect(status, output).toBe(1);
    expect(output).toContain('work_mme');
    expect(await app.servers()).toEqual(before);
    expect((await readProtection(app.prefix, openEngines())).held).toEqual(
      ['backups', ...names.map((name) => `${name}-data`)].map((name) => `${app.prefix}-${name}`),
    );
  });

  it('is upgraded one server at a time, with all rows', async () => {
    nested();
    expectRollingUpdate((await app.mustDeploy()).output, app.prefix, names);
    expect(await app.sql(rows)).toBe('1000|500500');
    // without the start command, only a hook can have done this
    const extension = "select extversion, oid >= 16384 from pg_extension where extname = 'pgraft'";
    expect(await app.sql(extension)).toBe(`${extensionVersion}|t`);
  });

  it('is then renamed and moved without any change', async () => {
    const before = await app.servers();
    app.declare('orders', props);
    await expectEmptyPlan(app);
    await app.mustDeploy();
    expect(await app.servers()).toEqual(before);
    expect(await app.sql(rows)).toBe('1000|500500');
  });
});

describe('a cluster with the id Default', () => {
  let app: OwnApp;
  let props: object;

  beforeAll(async () => {
    app = await OwnApp.open();
    props = { prefix: app.prefix, ...(await app.clusterPorts()) };
    await deployRelease(app, () => {
      app.declare('Default', props);
    });
  }, withBuild);
  afterAll(async () => {
    await app.close();
  });

  it('is upgraded, shrinks and gets a new dependency in one deploy', async () => {
    const { prefix } = app;
    app.write(`const disk = new cdktf.TerraformResource(stack, 'disk', { terraformResourceType: 'terraform_data' });
      new PgraftCluster(stack, 'Default', { ...${JSON.stringify(props)}, nodes: 2, dependsOn: [disk] });`);
    const { output } = await app.mustDeploy();
    expectInOrder(output, [
      `terraform_data.${prefix}-leave3: Destruction complete`,
      `terraform_data.${prefix}-roll3: Destruction complete`,
      'docker_container.replica2: Destroying...',
      'docker_volume.replica2_data: Destroying...',
    ]);
    expectRollingUpdate(output, prefix, names.slice(0, 2));
    expect(await objectsWith(`label=pgraft.cluster=${prefix}`)).toEqual(
      ['network', 'primary', 'primary-data', 'replica1', 'replica1-data'].map((name) => `${prefix}-${name}`),
    );
    expect(await app.sql(rows)).toBe('1000|500500');
    await expectEmptyPlan(app);
  });
});

describe('a cluster with poolers', () => {
  let app: OwnApp;
  let props: object;
  let sessionPort: number;
  const declare = () => {
    app.write(`new PgraftCluster(stack, 'db', ${JSON.stringify(props)}).credentials;`);
  };
  const pooler = async () => docker('inspect', '--format', '{{.Id}} {{.State.StartedAt}}', `${app.prefix}-rw`);

  beforeAll(async () => {
    app = await OwnApp.open();
    const ports = await app.clusterPorts();
    props = { prefix: app.prefix, nodes: 1, pooler: true, ...ports };
    sessionPort = ports.postgresPort + 1345;
    await deployRelease(app, declare);
    declare();
  }, withBuild);
  afterAll(async () => {
    await app.close();
  });

  it('has no session address yet, and url says how to get it', async () => {
    const { status, stderr } = await app.command(['url', '--session']);
    expect(stderr).toContain(`${app.prefix}-rw is of a version without the session address`);
    expect(status).toBe(1);
  });

  it('keeps its poolers and its server while the default session port is taken, as the review says', async () => {
    const before = [await pooler(), await app.servers()];
    const holder = createServer().listen(sessionPort, '127.0.0.1');
    onTestFinished(() => void holder.close());
    await once(holder, 'listening');
    const { stdout } = await app.review();
    expect(stdout).toContain(`The deploy refuses: port ${sessionPort} (the session address`);
    expect(stdout).not.toContain('takes the poolers out of service');
    const { status, output } = await app.deploy();
    expect(status, output).toBe(1);
    expect(output.replaceAll(/[\s│]+/g, ' ')).toContain('choose another port with "sessionPort" in the prop pooler');
    expect([await pooler(), await app.servers()]).toEqual(before);
  });

  it('then gets the session address, also in its credentials', async () => {
    await app.mustDeploy();
    expect((await app.command(['url', '--session'])).stdout).toContain(`@127.0.0.1:${sessionPort}/app`);
    const url = await credentialsUrl(app, 'session_url');
    expect(url).toContain(`@${app.prefix}-rw:5433/`);
    expect(await askInside(app, url, 'select current_user')).toBe('app');
    expect(await askInside(app, await credentialsUrl(app, 'pooler_url'), 'select current_user')).toBe('app');
    await expectEmptyPlan(app);
  });
});
