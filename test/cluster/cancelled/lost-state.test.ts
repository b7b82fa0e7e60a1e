/** States that are lost, another stack's, or behind by a whole deploy. One server; the tests follow each other. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { adviceIn } from '../../support/cancelled/advice.js';
import { localGround } from '../../support/cancelled/ground.js';
import { Pipeline } from '../../support/cancelled/pipeline.js';
import { eventually, wide } from '../../support/eventually.js';

vi.setConfig({ testTimeout: 20 * 60_000, hookTimeout: 20 * 60_000 });

const props = { pooler: false, postgresSettings: { shared_buffers: '32MB' } };

let pipeline: Pipeline;
let before: Awaited<ReturnType<typeof cluster>>;

const sql = async (text: string) => (await pipeline.engines.primary()).sql(text);

/** What changes if the cluster is replaced, restarted or emptied. */
async function cluster() {
  const isUnlocked = (lines: string[]) => !lines.some((line) => /^\S+lock\S* /.test(line));
  const objects = await eventually('the lock to end', async () => pipeline.engines.objects(), isUnlocked, wide);
  return { objects, rows: await sql('select n, pg_postmaster_start_time() from kept') };
}

/** @returns its output */
async function expectRefused(...flags: string[]): Promise<string> {
  const ofDocker = async () => (await pipeline.addresses()).filter((address) => address.startsWith('docker_'));
  const known = await ofDocker();
  const { status, output } = await pipeline.job(pipeline.deployLine(...flags));
  expect([1, 3]).toContain(status);
  expect(await cluster()).toEqual(before);
  expect(known).toEqual(expect.arrayContaining(await ofDocker()));
  return output;
}

async function expectNeverTaken(stack: string): Promise<void> {
  pipeline.declare(1, props, stack);
  // the second one has the state that the first has left
  for (const flags of [[], ['--allow-dangerous']])
    expect(await expectRefused(...flags)).toMatch(/another (stack|cluster)|adopt/);
  pipeline.declare(1, props, 'platform');
  await pipeline.expectEmptyPlan();
}

beforeAll(async () => {
  pipeline = await Pipeline.open(localGround);
  await pipeline.explaining('the two deploys', async () => {
    pipeline.declare(1, props, 'former');
    await pipeline.must('deploy');
    await pipeline.engines.removeAll();
    pipeline.declare(1, props, 'platform');
    await pipeline.must('deploy');
    await sql('create table kept as select 42 as n');
    before = await cluster();
  });
});
afterAll(async () => pipeline.close());

it('a stack with the same prefix and an empty state never takes the cluster', async ({ task }) =>
  pipeline.explaining(task.name, async () => expectNeverTaken('newcomer')));

it("a stack with the same prefix and another cluster's marker never takes the cluster", async ({ task }) =>
  pipeline.explaining(task.name, async () => expectNeverTaken('former')));

it('a deploy without its state names adopt, after which it keeps the server and its rows', async ({ task }) =>
  pipeline.explaining(task.name, async () => {
    pipeline.declare(1, props, 'platform');
    await pipeline.loseState();
    const commands = adviceIn(await expectRefused(), pipeline.stack);
    expect(commands).toEqual([expect.stringMatching(/^npx --no-install pgraft-cluster adopt\b/)]);

    for (const command of commands) expect((await pipeline.job(command)).status, command).toBe(0);
    await pipeline.must('deploy');
    await pipeline.expectEmptyPlan();
    expect(await cluster()).toEqual(before);
  }));

it('a server that the state lacks and the code no longer declares leaves the group', async ({ task }) =>
  pipeline.explaining(task.name, async () => {
    const putBack = await pipeline.keepState();
    pipeline.declare(2, props);
    await pipeline.must('deploy');
    await putBack();
    pipeline.declare(1, props);
    expect(await pipeline.must('deploy --allow-dangerous')).toMatch(/Taken into the Terraform state .*-replica1/);
    expect(await sql('select count(*) from pgraft_get_nodes()')).toBe('1');
    expect(await cluster()).toEqual(before);
  }));

it('plain cdktf replaces a server that the state lacks, and destroys one', async ({ task }) =>
  pipeline.explaining(task.name, async () => {
    const cdktf = async (action: string) => {
      expect((await pipeline.job(`exec node_modules/.bin/cdktf ${action} --auto-approve`)).status, action).toBe(0);
    };
    const putBack = await pipeline.keepState();
    pipeline.declare(1, { ...props, postgresSettings: { ...props.postgresSettings, max_connections: 150 } });
    await pipeline.must('deploy');
    await putBack();
    await cdktf('deploy');
    await pipeline.expectEmptyPlan();
    expect(await sql("select n, current_setting('max_connections') from kept")).toBe('42|150');

    await putBack();
    await cdktf('destroy');
    const isEmpty = (left: string[]) => left.length === 0;
    await eventually('Docker to have nothing', async () => pipeline.engines.objects(), isEmpty, wide);
  }));
