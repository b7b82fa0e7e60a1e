/** A restoreFrom that has stayed in the code, as the reviews and the command deploy judge it from a state. */
import { rmSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { programVersion } from '../../../../../base/version.mjs';
import { hookClusterVariable, type HookCluster } from '../../../../../cluster/hook-input.js';
import { restoreRequest, type RestoreRequest } from '../../../../../cluster/settings/restore.js';
import { writeIdentity } from '../../../../../scripts/access/identity.js';
import { reviewsOf, type ReviewOptions } from '../../../../../scripts/operations/checks/plan-review.js';
import { whyStop } from '../../../../../scripts/plan/gate.js';
import { archivesPath } from '../../../../../scripts/state/archives.js';
import { machinesIn, type States } from '../../fake-machines.js';
import { backup, FakeWorld } from '../../fake-world.js';
import { deployed, planOf } from '../../plan/worlds.js';

const servers = ['primary', 'replica1', 'replica2'];
const containers = servers.map((name) => `docker_container.${name}`);
const everything = [...containers, ...servers.map((name) => `docker_volume.${name}_data`)];
const left = 'restoreFrom is left from an earlier deploy, so nothing says that cluster pgraft is lost';

interface State {
  /** Whether the deploy that made Join had restoreFrom. */
  readonly had: boolean;
  /** Names of `terraform_data`. @default - none */
  readonly lacks?: readonly string[];
  /** @default false */
  readonly isTainted?: boolean;
  /** The Docker objects that the plan has to create. @default - all servers and volumes */
  readonly gone?: readonly string[];
}

interface Change {
  before: { triggers_replace: object } | null;
  after: { triggers_replace: object };
  after_unknown: object;
}

/** Join's trigger `volumes` is as Terraform 1.11 shows it: in `after_unknown` while a volume is to be created. */
function planFor(cluster: HookCluster, { had, lacks = [], isTainted = false, gone = everything }: State): string {
  const drift = {
    gone: [...gone, ...lacks.map((name) => `terraform_data.${name}`)],
    tainted: isTainted ? ['terraform_data.join'] : [],
  };
  const current = { ...deployed, version: programVersion() };
  const plan = JSON.parse(planOf(current, current, drift)) as {
    resource_changes: { name: string; change: Change }[];
  };
  const volumes = 'pgraft-primary-data,pgraft-replica1-data,pgraft-replica2-data';
  for (const { change } of plan.resource_changes.filter(({ name }) => name === 'join')) {
    if (had && change.before !== null) Object.assign(change.before.triggers_replace, { volumes });
    if (cluster.restoreFrom === undefined) continue;
    if (gone === everything) change.after_unknown = { triggers_replace: { volumes: true } };
    else Object.assign(change.after.triggers_replace, { volumes });
  }
  const environment = { constant_value: { [hookClusterVariable]: JSON.stringify(cluster) } };
  const resources = ['teardown', 'protect'].map((hook) => ({
    address: `terraform_data.${hook}`,
    provisioners: [{ expressions: { environment } }],
  }));
  return JSON.stringify({ ...plan, configuration: { root_module: { resources } } });
}

/** A cluster with restoreFrom, of which this engine has nothing. */
function withoutData(request: Partial<RestoreRequest> = {}) {
  const world = new FakeWorld();
  const site = world.addCluster('pgraft', { backup, ownStack: true });
  site.declaration = { ...site.declaration, cluster: { ...site.cluster, restoreFrom: restoreRequest.parse(request) } };
  site.isDestroyed = true;
  const review = async (state: State, options: ReviewOptions = {}, states?: States) => {
    const machines = states && machinesIn(states).map(({ id, ssh, address, state }) => ({ id, ssh, address, state }));
    const plan = planFor({ ...site.cluster, machines }, state);
    const [found] = (await world.command(site, async () => reviewsOf(plan, options))).reviews;
    if (found === undefined) throw new Error('the plan has no cluster');
    return found;
  };
  return { world, site, review };
}

describe('a restoreFrom that acts', () => {
  it.each<[string, State]>([
    ['this version or 0.2.0', { had: true }],
    ['release 7b03924', { had: true, lacks: ['marker', 'volumes', 'identity', 'version'] }],
  ])('is Dangerous if the last deploy had it, by a state of %s', async (_, state) => {
    const found = await withoutData().review(state);
    expect(found).toMatchObject({ level: 'dangerous', dangers: [expect.stringContaining(left)] });
    expect(found.verdict).toContain('restores cluster pgraft');
    expect(whyStop([found], false)?.status).toBe(3);
    expect(whyStop([found], true)).toBeUndefined();
  });

  it.each<[string, State]>([
    ['before Join', { had: true, lacks: ['join', 'version'] }],
    ['in Join', { had: true, isTainted: true, lacks: ['version'] }],
  ])('is Dangerous if an ordinary deploy has failed since, %s', async (_, state) => {
    const { dangers } = await withoutData().review(state);
    expect(dangers).toEqual([expect.stringContaining('The last deploy did not finish, and restoreFrom may be left')]);
  });

  it.each<[string, State]>([
    ['is new', { had: false }],
    ['is new to a state of a release', { had: false, lacks: ['marker', 'volumes', 'identity', 'version'] }],
    ['is new since a Join that has failed', { had: false, isTainted: true }],
    ['resumes before its volumes were made', { had: true, lacks: ['join', 'identity', 'volumes'] }],
    ['resumes a Join that has failed', { had: true, isTainted: true, lacks: ['identity'], gone: [] }],
    ['resumes with other volumes', { had: true, isTainted: true, lacks: ['identity'] }],
    ['resumes after a kill that has not tainted Join', { had: true, lacks: ['identity'], gone: [] }],
    ['resumes in volumes that were only emptied', { had: true, isTainted: true, gone: [] }],
  ])('is only Careful if it %s', async (_, state) => {
    const found = await withoutData().review(state);
    expect(found).toMatchObject({ level: 'careful', dangers: [] });
    expect(found.verdict).toContain('restores cluster pgraft');
  });

  it('names a value that stayed and leaves out commits', async () => {
    const { dangers } = await withoutData({ allowPartial: true }).review({ had: true });
    expect(dangers).toEqual([expect.stringContaining(left), expect.stringContaining('allowPartial: true')]);
  });

  it('advises beginEmpty where the key is missing, since a marker refuses a deploy without either', async () => {
    const { review } = withoutData();
    rmSync(archivesPath('pgraft'));
    const { cares } = await review({ had: false });
    expect(cares.join()).toContain('To begin with an empty database, replace restoreFrom with beginEmpty');
  });
});

it('a restoreFrom that stays is no danger while the cluster has data', async () => {
  const { world, site, review } = withoutData();
  site.isDestroyed = false;
  await world.command(site, async ({ docker }) => writeIdentity('pgraft', 'f0e1', docker));
  const { dangers, remarks } = await review({ had: true, gone: [], lacks: ['version'] });
  expect(dangers).toEqual([]);
  expect(remarks).toContain('restoreFrom does nothing, because the cluster has data.');
});

describe('the review from the state alone', () => {
  const stateOnly = { stateOnly: true };
  const active: States = { 1: 'active', 2: 'active', 3: 'active' };

  it('advises to remove it, while the state has a volume', async () => {
    const found = await withoutData().review({ had: true, gone: containers }, stateOnly);
    expect(found.dangers).toEqual([]);
    expect(found.unknown.join()).toContain('It is left from an earlier deploy, so remove it.');
  });

  it('is Dangerous if the state has none', async () => {
    const { dangers } = await withoutData().review({ had: true }, stateOnly);
    expect(dangers).toEqual([expect.stringContaining(left)]);
  });

  it('lets a recovery resume that has made none yet', async () => {
    const found = await withoutData().review({ had: true, lacks: ['join', 'identity', 'volumes'] }, stateOnly);
    expect(found).toMatchObject({ level: 'careful', dangers: [] });
  });

  it('takes a machine that is marked lost for the decision', async () => {
    const { dangers } = await withoutData().review({ had: true }, stateOnly, { ...active, 1: 'lost' });
    expect(dangers).toEqual([]);
  });

  it.each<[string, Partial<RestoreRequest>]>([
    ["to: '2026-01-01 09:00 UTC'", { to: '2026-01-01 09:00 UTC' }],
    ["archive: 'pgraft-20260101-000000'", { archive: 'pgraft-20260101-000000' }],
    ['allowPartial: true', { allowPartial: true }],
    ['restorePoint: true', { restorePoint: true }],
  ])('does not take it for the decision to restore with %s, unless the prop is new', async (value, request) => {
    const lost: States = { ...active, 1: 'lost' };
    const { review } = withoutData(request);
    const found = await review({ had: true }, stateOnly, lost);
    expect(found).toMatchObject({ level: 'dangerous', dangers: [expect.stringContaining(value)] });
    expect(found.dangers.join()).toMatch(/write restoreFrom: \{ to: 'latest' \}.*--allow-dangerous/);
    expect(whyStop([found], true)).toBeUndefined();
    expect((await review({ had: false }, stateOnly, lost)).dangers).toEqual([]);
  });

  it('does not take one that an earlier deploy has given up', async () => {
    const { dangers } = await withoutData().review({ had: true }, stateOnly, { ...active, 4: 'lost' });
    expect(dangers).toEqual([
      expect.stringContaining("set state: 'lost' for its dead machines in hosts, or deploy with --allow-dangerous"),
    ]);
  });
});
