/** The table of a deploy's rules, as the hooks, the full review and the review from the state walk it. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { programVersion } from '../../../../../base/version.mjs';
import { hookClusterVariable } from '../../../../../cluster/hook-input.js';
import { Engine } from '../../../../../scripts/access/engine.js';
import { writeIdentity } from '../../../../../scripts/access/identity.js';
import { siteRecord } from '../../../../../scripts/access/site.js';
import { versionFile } from '../../../../../scripts/access/image/paths.js';
import { messageOf, UserError } from '../../../../../scripts/lib/errors.js';
import { reviewsOf, type ReviewOptions } from '../../../../../scripts/operations/checks/plan-review.js';
import { checkAndPrepareDeploy } from '../../../../../scripts/operations/checks/prepare-deploy.js';
import { rules } from '../../../../../scripts/operations/checks/rules.js';
import type { Rule } from '../../../../../scripts/operations/checks/walk-rules.js';
import { Widening } from '../../../../../scripts/operations/firewall/widen-rules.js';
import { holdMachinesForRun } from '../../../../../scripts/operations/machines/lock.js';
import { currentArchive } from '../../../../../scripts/state/archives.js';
import { changeRecord } from '../../../../../scripts/state/deploy-record.js';
import type { Context, FakeSite } from '../../fake-site.js';
import { backup, FakeWorld } from '../../fake-world.js';
import { deployed, planOf } from '../../plan/worlds.js';

// its keeper is a process of its own
vi.mock('../../../../../scripts/operations/machines/lock.js', () => ({ holdMachinesForRun: vi.fn() }));

/** The marker's id in planOf(). */
const identity = 'f0e1';
const edit = { postgresSettings: { work_mem: '9MB' } };

/** A cluster that an older version has deployed, and whose work_mem is edited. */
async function edited(world: FakeWorld, site = world.addCluster('pgraft'), changes: Context = {}, id = identity) {
  await world.command(site, async ({ docker }) => writeIdentity(site.prefix, id, docker));
  for (const { files } of site.servers) files.set(versionFile, '0.2.0');
  site.redeclare({ ...edit, ...changes });
  world.changes.length = 0;
  return {
    hooks: async () =>
      world.command(site, async ({ docker }) => checkAndPrepareDeploy(site.cluster, { docker, report: world.report })),
    review: async (options?: ReviewOptions) =>
      (await world.command(site, async () => reviewsOf(planFor(site), options))).reviews[0],
    /** As `deploy`, which gives the hooks what its review has found. */
    reviewForDeploy: async () => {
      const { hookVariables } = await world.command(site, async () => reviewsOf(planFor(site)));
      for (const [name, value] of Object.entries(hookVariables)) vi.stubEnv(name, value);
    },
  };
}

function planFor({ cluster }: FakeSite): string {
  const environment = { constant_value: { [hookClusterVariable]: JSON.stringify(cluster) } };
  const resources = ['teardown', 'protect'].map((hook) => ({
    address: `terraform_data.${hook}`,
    provisioners: [{ expressions: { environment } }],
  }));
  const plan = JSON.parse(planOf(deployed, { ...deployed, ...edit })) as object;
  return JSON.stringify({ ...plan, configuration: { root_module: { resources } } });
}

function requestRestore(site: FakeSite): void {
  const restoreFrom = { to: 'latest', allowPartial: false, restorePoint: false };
  site.declaration = { ...site.declaration, cluster: { ...site.cluster, restoreFrom } };
}

/** As an edit of rules.ts. */
function addRule(fields: Partial<Rule>, place = rules.length): void {
  const table = rules as Rule[];
  const check = async () => Promise.resolve({ refusals: ['it is Friday'] });
  table.splice(place, 0, { name: 'weekday', about: 'the weekday', needs: ['docker'], check, ...fields } as Rule);
  onTestFinished(() => void table.splice(place, 1));
}

describe('the rules as they are', () => {
  it('call an ordinary edit Safe, and the review changes no server', async () => {
    const world = new FakeWorld();
    const { review } = await edited(world);
    expect(await review()).toMatchObject({ level: 'safe', outcome: 'succeeds', unknown: [] });
    expect(world.changes).toEqual([]);
  });

  it('let the hooks check all of that edit, and record the version', async () => {
    const world = new FakeWorld();
    await (await edited(world)).hooks();
    expect(world.notes).toEqual([]);
    expect(world.changesLike(/record version/)).toHaveLength(3);
  });

  it('widen the firewall only after the last of them, and take that back if the deploy is refused', async () => {
    const { hooks } = await edited(new FakeWorld());
    const [widen, takeBack] = [vi.spyOn(Widening.prototype, 'widen'), vi.spyOn(Widening.prototype, 'takeBack')];
    addRule({});
    await expect(hooks()).rejects.toThrow('it is Friday');
    expect([widen.mock.calls.length, takeBack.mock.calls.length]).toEqual([0, 1]);
  });

  it('only warn an existing cluster of a firewall that fails', async () => {
    const world = new FakeWorld();
    const { hooks } = await edited(world);
    vi.spyOn(Widening.prototype, 'widen').mockResolvedValue(['the rules cannot be set']);
    await hooks();
    expect(world.notes).toEqual(['warning: the rules cannot be set']);
  });

  it("judge no server of another state's cluster", async () => {
    const world = new FakeWorld();
    const { review } = await edited(world, undefined, {}, 'another');
    const check = vi.fn();
    addRule({ needs: ['data'], check });
    expect(await review()).toMatchObject({ level: 'dangerous', outcome: 'refused', cares: [] });
    expect(check).not.toHaveBeenCalled();
  });

  it('refuse a demoted cluster in the same words on both sides', async () => {
    const world = new FakeWorld();
    const { hooks, review } = await edited(world);
    world.site('pgraft').store(siteRecord, { demotion: { id: 'move', target: 'west', voters: [1, 2, 3] } });
    const cause = 'cluster pgraft is demoted in favour of cluster west';
    expect((await review())?.cares).toEqual([expect.stringContaining(`The deploy refuses: ${cause}`)]);
    await expect(hooks()).rejects.toThrow(`no server was changed: ${cause}`);
  });

  it('refuse a heartbeat without a URL in the same words on both sides', async () => {
    const { hooks, review } = await edited(new FakeWorld(), undefined, { heartbeat: 'PGRAFT_HEARTBEAT_URL' });
    const cause = 'the URL of the heartbeat is not known; set PGRAFT_HEARTBEAT_URL';
    expect((await review())?.cares).toEqual([expect.stringContaining(`The deploy refuses: ${cause}`)]);
    await expect(hooks()).rejects.toThrow(`no server was changed: ${cause}`);
  });

  it('let a standby cluster be deployed without S3 keys in the shell', async () => {
    const world = new FakeWorld();
    const { hooks } = await edited(world, world.addStandby('pgraft', world.addCluster('east', { backup })));
    vi.stubEnv('PGRAFT_S3_KEY', undefined).stubEnv('PGRAFT_S3_SECRET', undefined);
    await hooks();
    expect(world.changesLike(/record version/)).toHaveLength(3);
  });

  it('leave a cluster with data its archive, although it has restoreFrom', async () => {
    const world = new FakeWorld();
    const site = world.addCluster('pgraft', { backup });
    const { hooks, review } = await edited(world, site);
    requestRestore(site);
    expect((await review())?.remarks).toContain('restoreFrom does nothing, because the cluster has data.');
    await hooks();
    expect(currentArchive('pgraft')).toBeDefined();
  });

  it('refuse a restore from a store that cannot be read, in its own words', async () => {
    const world = new FakeWorld();
    const site = world.addCluster('pgraft', { backup });
    const { hooks, review } = await edited(world, site);
    requestRestore(site);
    site.primary = undefined;
    for (const server of site.servers) {
      server.files.clear();
      Object.assign(server, { system: undefined, group: undefined, isConfigured: false, backup: '' });
    }
    world.storeProblem = 'the bucket is gone';
    expect((await review())?.cares).toContain('The deploy refuses: the bucket is gone.');
    await expect(hooks()).rejects.toThrow(/^the bucket is gone$/);
  });
});

describe('a machine that forbids signals', () => {
  it('in whole containers is refused in the same words on both sides', async () => {
    const cause = "a container's processes may not signal each other";
    const world = new FakeWorld();
    const { hooks, review } = await edited(world);
    Object.assign(world.signals, { container: 'denied', exec: 'denied' });
    const trials = vi.spyOn(Engine.prototype, 'runContainer');
    expect((await review())?.cares[0]).toContain(cause);
    await expect(hooks()).rejects.toThrow(new RegExp(`^no server was changed: .*${cause}.* 29\\.10\\.1`));
    expect(trials).not.toHaveBeenCalled();
    expect(world.changes).toEqual([]);
  });

  it('after docker exec alone gets one warning', async () => {
    const world = new FakeWorld();
    const { hooks } = await edited(world);
    world.signals.exec = 'denied';
    await hooks();
    expect(world.notes).toEqual([expect.stringMatching(/^warning: .*"docker exec" may not signal/)]);
  });

  it('has an interrupted upgrade undone, and begins no new one', async () => {
    const world = new FakeWorld();
    const site = world.addCluster('pgraft');
    const { hooks } = await edited(world, site, { postgresVersion: 18 });
    site.server(3).condition = 'removed';
    site.server(2).upgrade = { group: [], marked: '1 2 3', isStopped: true, isReady: true };
    world.signals.exec = 'denied';
    await expect(hooks()).rejects.toThrow('"docker exec" may not signal');
    expect(site.server(2).upgrade).toBeUndefined();
  });

  it('is refused before the trial, if only the new image can show that', async () => {
    const world = new FakeWorld();
    const { hooks } = await edited(world);
    world.site('pgraft').server(3).condition = 'removed';
    world.signals.container = 'denied';
    const hasImage = vi.spyOn(Engine.prototype, 'hasImage').mockResolvedValue(false);
    const build = vi.spyOn(Engine.prototype, 'build').mockImplementation(async () => {
      hasImage.mockResolvedValue(true);
      return Promise.resolve({ ok: true, log: '' });
    });
    await expect(hooks()).rejects.toThrow('may not signal each other');
    expect(build).toHaveBeenCalledOnce();
  });
});

describe('a deploy of work_mem', () => {
  async function sameVersion(world: FakeWorld) {
    const site = world.addCluster('pgraft');
    const deploy = await edited(world, site);
    for (const { files } of site.servers) files.set(versionFile, programVersion());
    changeRecord('pgraft', { version: programVersion() });
    return { site, ...deploy };
  }

  it('observes each server once for the review, and once for the hooks', async () => {
    const world = new FakeWorld();
    const { site, reviewForDeploy, hooks } = await sameVersion(world);
    // The commands of both: the secrets for world.command(), the observation, and the facts of PostgreSQL. The review
    // also borrows the secrets, and reads the records for the objects that its plan lacks. Its container is the trial.
    expect(await world.count(site, reviewForDeploy)).toEqual({ commands: 5, logins: 1, containers: 1, queries: 39 });
    // the hooks also try a client's login, and look for data because they find no marker
    expect(await world.count(site, hooks)).toEqual({ commands: 5, logins: 1, containers: 0, queries: 27 });
  });

  it('has the hooks try the settings if no review has', async () => {
    const world = new FakeWorld();
    const { site, hooks } = await sameVersion(world);
    expect((await world.count(site, hooks)).containers).toBe(1);
  });

  it('has the hooks try other settings than those of the review', async () => {
    const world = new FakeWorld();
    const { site, reviewForDeploy, hooks } = await sameVersion(world);
    await reviewForDeploy();
    site.redeclare({ postgresSettings: { work_mem: '10MB' } });
    expect((await world.count(site, hooks)).containers).toBe(1);
  });

  it('has the hooks refuse settings that have failed in the review', async () => {
    const world = new FakeWorld();
    const { reviewForDeploy, hooks } = await sameVersion(world);
    const refusal = { ok: false, stdout: '', problem: 'pgraft-node: PostgreSQL does not start with work_mem' };
    const trials = vi.spyOn(Engine.prototype, 'runContainer').mockResolvedValue(refusal);
    onTestFinished(() => {
      trials.mockRestore();
    });
    await reviewForDeploy();
    await expect(hooks()).rejects.toThrow('PostgreSQL does not start with work_mem');
  });

  it('judges the servers as they are once the hook has taken the lock', async () => {
    const world = new FakeWorld();
    const { site, hooks } = await sameVersion(world);
    vi.mocked(holdMachinesForRun).mockImplementationOnce(async () => {
      site.store(siteRecord, { demotion: { id: 'move', target: 'west', voters: [1, 2, 3] } });
      return Promise.resolve(true);
    });
    await expect(hooks()).rejects.toThrow('cluster pgraft is demoted in favour of cluster west');
  });
});

describe('a rule that is added to the table', () => {
  it.each([...rules.keys(), rules.length])('shows in the review and stops the hooks, in place %i', async (place) => {
    const world = new FakeWorld();
    const { hooks, review } = await edited(world);
    addRule({}, place);
    expect(await review()).toMatchObject({ outcome: 'refused', cares: ['The deploy refuses: it is Friday.'] });
    await expect(hooks()).rejects.toThrow('no server was changed: it is Friday');
    expect(world.changes).toEqual([]);
  });

  it('is named by the review from the state, which cannot apply it', async () => {
    const { review } = await edited(new FakeWorld());
    addRule({});
    const found = await review({ stateOnly: true });
    expect(found?.outcome).toBe('unknown');
    expect(found?.unknown).toContainEqual(expect.stringMatching(/ and the weekday: that takes Docker\.$/));
  });

  it('is applied by the review from the state, if it needs nothing', async () => {
    const { review } = await edited(new FakeWorld());
    addRule({ needs: [] });
    expect((await review({ stateOnly: true }))?.outcome).toBe('refused');
  });

  it('is named, and not applied, after the refusal of what it needs', async () => {
    const { review } = await edited(new FakeWorld(), undefined, { postgresVersion: 18 });
    addRule({ needs: ['data'] });
    const found = await review();
    expect(found?.cares.join()).toContain('the upgrade to PostgreSQL 18 cannot begin');
    expect(found?.cares.join()).not.toContain('Friday');
    expect(found?.unknown).toContainEqual(
      expect.stringMatching(/ and the weekday: it refuses before it gets there\.$/),
    );
  });

  it('stops the hooks without an answer, and leaves the review open', async () => {
    const { hooks, review } = await edited(new FakeWorld());
    addRule({ check: async () => Promise.resolve({ unanswered: ['the calendar is silent'] }) });
    expect(await review()).toMatchObject({ outcome: 'unknown', unknown: ['the calendar is silent.'] });
    await expect(hooks()).rejects.toThrow('no server was changed: the calendar is silent; deploy again');
  });

  it.each<[string, Rule['check']]>([
    ['gets no answer', async () => Promise.resolve({ unanswered: ['the calendar is silent'] })],
    ['cannot be applied', async () => Promise.reject(new UserError('the calendar is silent'))],
  ])('leaves the review of a standby cluster open too, if it %s', async (_, check) => {
    const world = new FakeWorld();
    const { hooks, review } = await edited(world, world.addStandby('pgraft', world.addCluster('east', { backup })));
    expect((await review())?.level).toBe('safe');
    addRule({ check });
    expect(await review()).toMatchObject({ level: 'careful', outcome: 'unknown' });
    await expect(hooks()).rejects.toThrow('the calendar is silent');
  });

  it('has its remark shown on both sides, and the review stays Safe', async () => {
    const world = new FakeWorld();
    const { hooks, review } = await edited(world);
    addRule({ check: async () => Promise.resolve({ remarks: ['it is late'] }) });
    expect(await review()).toMatchObject({ level: 'safe', remarks: ['it is late.'] });
    await hooks();
    expect(world.notes).toEqual(['warning: it is late']);
  });

  it.each([
    ['primary', 'succeeds'],
    ['data', 'refused'],
  ] as const)('that needs "%s" has the deploy of a standby cluster end as "%s"', async (need, outcome) => {
    const world = new FakeWorld();
    const { hooks, review } = await edited(world, world.addStandby('pgraft', world.addCluster('east', { backup })));
    addRule({ needs: [need] });
    expect((await review())?.outcome).toBe(outcome);
    const ending = await hooks().then(() => 'succeeds', messageOf);
    expect(ending).toBe(outcome === 'refused' ? 'no server was changed: it is Friday' : outcome);
  });
});
