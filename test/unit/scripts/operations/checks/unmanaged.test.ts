/** All that acts on the proof that an object is the state's own, with one pretended world for them. */
import { beforeEach, describe, expect, it, vi } from 'vitest';
import type * as dockerModule from '../../../../../scripts/access/docker.js';
import type * as recordsModule from '../../../../../scripts/access/server-records.js';
import { programVersion } from '../../../../../base/version.mjs';
import { hookCluster } from '../../../../../cluster/container-definition.js';
import { declarationHash } from '../../../../../cluster/declaration.js';
import type { HookCluster } from '../../../../../cluster/hook-input.js';
import { parseSettings } from '../../../../../cluster/settings/sources.js';
import { containerName, volumeName } from '../../../../../cluster/topology.js';
import type { Docker } from '../../../../../scripts/access/docker.js';
import { UserError } from '../../../../../scripts/lib/errors.js';
import { findGap } from '../../../../../scripts/operations/adoption/take-in.js';
import { reviewUnmanaged } from '../../../../../scripts/operations/checks/unmanaged-review.js';
import { findUnmanagedIn, type Managed } from '../../../../../scripts/operations/checks/unmanaged.js';
import {
  removeUnmanagedServer,
  sweepBeforeTeardown,
} from '../../../../../scripts/operations/deploy/sweep-unmanaged.js';
import type { Attributes, ResourceChange, TerraformPlan } from '../../../../../scripts/plan/terraform-plan.js';
import { clusterOn, dockerOver, prefix, threeMachines } from '../../fake-machines.js';
import { container, dockerAnswering } from '../../fakes.js';

interface Thing {
  readonly kind: 'container' | 'network' | 'volume';
  readonly name: string;
  readonly id: string;
  readonly node?: number;
  readonly machine?: number;
  readonly label?: string;
  readonly status?: string;
  /** Names of networks and volumes. */
  readonly uses?: readonly string[];
}

const world = vi.hoisted(() => ({
  docker: undefined as object | undefined,
  things: [] as Thing[],
  /** Undefined without a majority. */
  records: undefined as Record<string, unknown> | undefined,
  members: [] as number[],
  /** The volumes that have a holder. */
  held: [] as string[],
  managed: undefined as Managed | Error | undefined,
  /** Why a server cannot be spared. */
  objection: undefined as Error | undefined,
  done: [] as string[],
}));

vi.mock('../../../../../scripts/access/docker.js', async (original) => {
  const real = await original<typeof dockerModule>();
  return { ...real, openDocker: (engines?: Docker) => (engines ? real.openDocker(engines) : world.docker) };
});
vi.mock('../../../../../scripts/access/server-records.js', async (original) => {
  const real = await original<typeof recordsModule>();
  const readServerRecords = async () =>
    world.records === undefined
      ? Promise.reject(new real.RecordsUnansweredError('no majority'))
      : Promise.resolve({ get: ({ name }: { name: string }) => world.records?.[name] });
  return { ...real, readServerRecords };
});
vi.mock('../../../../../scripts/access/open.js', () => ({
  withLive: async () => Promise.resolve({ members: world.members.map((id) => ({ id })) }),
}));
vi.mock('../../../../../scripts/operations/checks/stack-state.js', () => ({
  pullManaged: async () =>
    world.managed instanceof Error ? Promise.reject(world.managed) : Promise.resolve(world.managed),
}));
vi.mock('../../../../../scripts/operations/deploy/await-replacement.js', () => ({
  async awaitReplacement({ containerId }: { containerId: string }) {
    world.done.push(`await ${containerId}`);
    return world.objection ? Promise.reject(world.objection) : Promise.resolve();
  },
}));
vi.mock('../../../../../scripts/operations/backups/make-backup.js', () => ({
  archiveBeforeTeardown: async () => Promise.resolve(world.done.push('archive')),
}));

const local: HookCluster = { ...hookCluster(parseSettings({ context: { prefix } }), 'image'), ownStack: true };
const onHosts: HookCluster = { ...clusterOn(threeMachines), ownStack: true };
const network: Thing = { kind: 'network', name: local.network, id: 'net' };
const data = (node: number): Thing => ({
  kind: 'volume',
  name: volumeName(prefix, node),
  id: volumeName(prefix, node),
});
const server = (node: number, more: Partial<Thing> = {}): Thing => ({
  ...{ kind: 'container', name: containerName(prefix, node), id: `id-${node}`, node },
  ...{ uses: [network.name, data(node).name], ...more },
});
const whole = [network, ...[1, 2, 3].flatMap((node) => [server(node), data(node)])];
const allBut = (...ids: string[]) => whole.map(({ id }) => id).filter((id) => !ids.includes(id));
const namesOf = (objects: readonly { name: string }[] = []) => objects.map(({ name }) => name);

function answer(line: string, machine?: number): string {
  const here = world.things.filter((one) => one.machine === machine);
  if (line.includes('label=pgraft.protects'))
    return world.held.map((volume) => `${volume}-protected\trunning\t${prefix}\t${volume}\t\n`).join('');
  if (line.startsWith('container inspect'))
    return JSON.stringify(
      here.map(({ id, uses = [] }) => ({
        Id: id,
        Config: { Image: 'image', Env: ['PATH=/bin', 'PGRAFT_NODE_ID=1'] },
        Mounts: uses.filter((name) => name.endsWith('-data')).map((Name) => ({ Name })),
        NetworkSettings: { Networks: uses.includes(network.name) ? { [network.name]: {} } : null },
      })),
    );
  const kind = line.startsWith('ps ') ? 'container' : /^(\w+) ls /.exec(line)?.[1];
  if (kind === undefined) world.done.push(line);
  const rows = here.filter((one) => one.kind === kind);
  return rows.map(({ name, id, label = prefix }) => `${name}\t${id}\t${label}\n`).join('');
}

function having(things: readonly Thing[]): Docker {
  const engines = things.some(({ machine }) => machine !== undefined)
    ? dockerOver(threeMachines, ({ id }, line) => answer(line, id))
    : dockerAnswering((args) => answer(args.join(' ')));
  const containers = things.flatMap(({ node, id, name, status = 'running' }) =>
    node === undefined ? [] : container(node, { id, container: name, status, postgres: undefined }),
  );
  const companions = (pattern: RegExp) =>
    things.flatMap(({ name, status = 'running' }) => (pattern.test(name) ? { container: name, status } : []));
  const others: object = { poolers: companions(/-r[wo]$/), exporters: companions(/-exporter$/) };
  const objects = async () => Promise.resolve({ ...others, containers, volumes: [], networks: [] });
  const docker = { ...engines, objects };
  Object.assign(world, { things, docker });
  return docker;
}

/** Each machine with its network, server and volume. */
const spread = [1, 2, 3].flatMap((machine) =>
  [{ ...network, id: `net-${machine}` }, server(machine, { uses: [data(machine).name] }), data(machine)].map((one) => ({
    ...one,
    machine,
  })),
);
const ofTwoMachines = spread.filter(({ machine }) => machine !== 3).map(({ id }) => id);

/** A plan from a state that has `ids`. @param hooks what it has of each; all stay as they are */
function planWith(ids: readonly string[], hooks: Readonly<Record<string, Attributes>>): TerraformPlan {
  const kept = (address: string, before: Attributes): [string, ResourceChange] => [
    address,
    { address, action: 'none', before, after: before, unknown: {}, reason: undefined },
  ];
  const resources = new Map([
    ...ids.map((id) => kept(`docker_object.${id}`, { id })),
    ...Object.entries(hooks).map(([name, before]) => kept(`terraform_data.${name}`, before)),
  ]);
  return { resources, gone: new Set(), declared: new Map(), dependencies: new Map(), recorded: new Map(), outputs: {} };
}

const version = { triggers_replace: { version: programVersion(), declaration: declarationHash({ cluster: local }) } };
const unfinished = { guard: {}, join: {}, marker: { id: 'ours' } };
const finished = { ...unfinished, version };

beforeEach(() => {
  const records = { identity: { id: 'ours' }, declaration: { cluster: local } };
  Object.assign(world, { records, members: [1, 2, 3], held: [], managed: undefined, objection: undefined, done: [] });
  vi.spyOn(console, 'log').mockImplementation(() => undefined);
});

describe('findUnmanagedIn', () => {
  const find = async (things: readonly Thing[], ids: readonly string[], marker?: string, cluster = local) => {
    const { own, unproven, foreign } = await findUnmanagedIn(
      cluster,
      { ids, marker, hasNetwork: ids.includes('elsewhere') },
      having(things),
    );
    return { own: namesOf(own), unproven: namesOf(unproven), foreign };
  };
  const second = server(2).name;

  it('proves a container by the id of the network, also while no server answers', async () => {
    world.records = undefined;
    expect(await find(whole, allBut('id-2'))).toEqual({ own: [second], unproven: [] });
  });

  it('proves a container and the network by the marker', async () => {
    expect(await find(whole, allBut('id-2', 'net'), 'ours')).toEqual({ own: [second, network.name], unproven: [] });
  });

  it('leaves an engine to adopt that has the marker, if the state has a network elsewhere, as after a recovery', async () => {
    const ids = [...allBut('id-2', 'net'), 'elsewhere'];
    expect(await find(whole, ids, 'ours')).toEqual({ own: [], unproven: [second, network.name] });
  });

  it('proves nothing by the names of volumes', async () => {
    expect(await find(whole, allBut('id-2', 'net'))).toEqual({ own: [], unproven: [second, network.name] });
  });

  it.each<[string, typeof world.records, string | undefined, RegExp]>([
    ['another marker', { identity: { id: 'theirs' } }, 'ours', /belong to another cluster.*run npm run adopt/],
    ['no marker', {}, 'ours', /not the id of the Terraform state/],
    ['no majority', undefined, 'ours', /do not tell/],
    ['a standalone declaration', { declaration: { cluster: {} } }, undefined, /is standalone/],
  ])('takes servers with %s for foreign', async (_, records, marker, reason) => {
    world.records = records;
    const { own, foreign } = await find(whole, [], marker);
    expect(own).toEqual([]);
    expect(foreign).toMatch(reason);
  });

  it('lets another marker outweigh the network', async () => {
    expect(await find(whole, allBut('id-2'), 'other')).toMatchObject({ own: [], unproven: [second] });
  });

  it('leaves the servers of a killed new beginning to adopt', async () => {
    world.records = {};
    const found = await find([server(2)], [], 'ours', { ...local, beginEmpty: 'today' });
    expect(found).toEqual({ own: [], unproven: [second] });
  });

  it('does not prove a container that has only the label', async () => {
    expect(await find([network, server(2, { uses: [] })], ['net'], 'ours')).toEqual({ own: [], unproven: [second] });
  });

  it('ignores a cluster whose prefix begins with its own', async () => {
    const other = server(1, { name: `${prefix}-eu-primary`, label: `${prefix}-eu` });
    expect(await find([network, other], ['net'], 'ours')).toEqual({ own: [], unproven: [] });
  });

  it.each<Thing>([
    { kind: 'container', name: 'debugging', id: 'other', uses: [network.name] },
    { kind: 'network', name: 'monitoring', id: 'other' },
  ])('does not claim a labelled $kind of a name that no deploy makes', async (thing) => {
    expect((await find([...whole, thing], allBut(), 'ours')).own).toEqual([]);
  });

  it('proves by the marker only what is on the machine of a member', async () => {
    const third = [server(3).name, network.name, data(3).name];
    expect(await find(spread, ofTwoMachines, 'ours', onHosts)).toEqual({ own: third, unproven: [] });
    world.members = [1, 2];
    expect(await find(spread, ofTwoMachines, 'ours', onHosts)).toEqual({ own: [], unproven: third });
  });
});

describe('findGap', () => {
  const grown = [...whole, server(4), data(4)];

  it('finds none after a finished deploy, even beside a stopped server', async () => {
    const docker = having(whole.map((one) => (one.node === 2 ? { ...one, status: 'exited' } : one)));
    expect(await findGap(local, planWith(allBut(), finished), docker, false)).toEqual({});
  });

  it('finds none before a first deploy', async () => {
    expect(await findGap(local, planWith([], {}), having([]), false)).toEqual({});
  });

  it('takes a proven container, with its declared variables only', async () => {
    const { repair } = await findGap(local, planWith(allBut('id-2'), finished), having(whole), false);
    expect(repair?.taken).toMatchObject([{ id: 'id-2', made: { environment: ['PGRAFT_NODE_ID=1'] } }]);
  });

  it('takes an undeclared volume only with its server', async () => {
    const { repair } = await findGap(local, planWith(allBut(), finished), having([...grown, data(5)]), false);
    expect(namesOf(repair?.taken)).toEqual(namesOf([server(4), data(4)]));
    expect(await findGap(local, planWith(allBut(), finished), having([...whole, data(4)]), false)).toEqual({});
  });

  it('takes what is unproven only if the user vouches for it', async () => {
    expect(await findGap(local, planWith([], {}), having(whole), false)).toEqual({ needsAdopt: true });
    expect((await findGap(local, planWith([], {}), having(whole), true)).repair?.taken).toHaveLength(whole.length);
  });

  it('gives the servers a new id when a lost state adopts them, and keeps it in a first deploy that is resumed', async () => {
    const adopted = await findGap(local, planWith([], {}), having(whole), true);
    expect(adopted.newIdentity).toMatch(/^[\da-f-]{36}$/);
    expect(adopted.repair?.identity).toBe(adopted.newIdentity);
    const resumed = await findGap(local, planWith(allBut(), { guard: {} }), having(whole), false);
    expect([resumed.repair?.identity, resumed.newIdentity]).toEqual(['ours', undefined]);
  });

  it('takes back by adopt, and only so, what another stack has adopted', async () => {
    const plan = planWith(allBut(), { ...finished, marker: { id: 'former' } });
    expect(await findGap(local, plan, having(whole), false)).toEqual({});
    expect((await findGap(local, plan, having(whole), true)).newIdentity).toBe('former');
  });

  it('gets adopt past Guard if only an undeclared volume is left, and leaves that volume', async () => {
    world.records = {};
    expect((await findGap(local, planWith([], {}), having([data(4)]), true)).repair?.taken).toEqual([]);
  });

  it('neither advises adopt for the cluster of another marker, nor takes it', async () => {
    const plan = planWith([], { ...finished, marker: { id: 'other' } });
    expect(await findGap(local, plan, having(whole), false)).toEqual({ needsAdopt: false });
    await expect(findGap(local, plan, having(whole), true)).rejects.toThrow(/nothing was changed: .* another cluster/);
  });

  it('repeats the last hooks, and replaces a stopped server, if Version has not run', async () => {
    const docker = having(whole.map((one) => (one.node === 2 ? { ...one, status: 'created' } : one)));
    const { repair } = await findGap(local, planWith(allBut(), unfinished), docker, false);
    expect(repair).toMatchObject({ taken: [], stopped: ['id-2'] });
  });

  it('repeats them if the servers have another declaration than the state', async () => {
    world.records = { declaration: { cluster: { ...local, protectData: true } } };
    expect((await findGap(local, planWith(allBut(), finished), having(whole), false)).repair?.taken).toEqual([]);
  });

  it('repeats them if a declared server has left the group, of which the state knows nothing', async () => {
    world.members = [1, 2];
    expect((await findGap(local, planWith(allBut(), finished), having(whole), false)).repair?.taken).toEqual([]);
  });

  describe('with a Protect that the plan leaves alone', () => {
    const guarded = { ...local, protectData: true };
    const hooks = { ...finished, protect: {} };
    /** The plan runs Join. */
    const resuming = { guard: {}, marker: { id: 'ours' }, protect: {} };
    const gapOf = async (state: Record<string, Attributes>, cluster = local, things = whole) =>
      findGap(cluster, planWith(allBut(), state), having(things), false);

    beforeEach(() => {
      world.held = [data(1).name];
    });

    it.each([hooks, resuming])('repeats it for holders that no stored declaration has asked for', async (state) => {
      expect((await gapOf(state)).repair?.taken).toEqual([]);
    });

    it.each<[string, typeof world.records]>([
      ['have stored protectData', { identity: { id: 'ours' }, declaration: { cluster: guarded } }],
      ['have no declaration', { identity: { id: 'ours' } }],
      ['have no majority', undefined],
      ['are of another stack', { identity: { id: 'theirs' }, declaration: { cluster: local } }],
    ])('does not take holders for a reason if the servers %s', async (_, records) => {
      world.records = records;
      expect(await gapOf(resuming)).toEqual({});
    });

    it('repeats it if the killed roll has left no server, whether or not the volumes tell their declaration', async () => {
      const rest = whole.filter(({ kind }) => kind !== 'container');
      expect((await gapOf(hooks, local, rest)).repair?.taken).toEqual([]);
      world.records = undefined;
      expect((await gapOf(hooks, local, rest)).repair?.taken).toEqual([]);
      world.held = [];
      expect(await gapOf(resuming, guarded, rest)).toEqual({});
    });

    it('leaves a stopped cluster alone', async () => {
      const stopped = whole.map((one) => ({ ...one, status: 'exited' }));
      expect(await gapOf(hooks, local, stopped)).toEqual({});
    });

    it('repeats it if protectData has lost its holders', async () => {
      world.records = { declaration: { cluster: guarded } };
      const triggers = { ...version.triggers_replace, declaration: declarationHash({ cluster: guarded }) };
      const state = { ...hooks, version: { triggers_replace: triggers } };
      expect(await gapOf(state, guarded)).toEqual({});
      world.held = [];
      expect((await gapOf(state, guarded)).repair?.taken).toEqual([]);
    });
  });

  it.each(['rw', 'exporter'])('replaces a stopped %s, unless a server is stopped too', async (name) => {
    const gapOf = async (status: string, stopped: readonly number[] = []) => {
      const servers = whole.map((one) => (stopped.includes(one.node ?? 0) ? { ...one, status: 'exited' } : one));
      const docker = having([...servers, { kind: 'container', name: `${prefix}-${name}`, id: name, status }]);
      return findGap(local, planWith([...allBut(), name], finished), docker, false);
    };
    expect((await gapOf('exited')).repair).toMatchObject({ taken: [], stopped: [name] });
    expect(await gapOf('running')).toEqual({});
    expect(await gapOf('exited', [2])).toEqual({});
    expect(await gapOf('exited', [1, 2, 3])).toEqual({});
  });

  it('repeats them if this version has stored a declaration, and the state has another version', async () => {
    const plan = planWith(allBut(), { ...unfinished, version: { triggers_replace: { version: '0.0.1' } } });
    world.records = { declaration: { version: '0.0.1', cluster: local } };
    expect(await findGap(local, plan, having(whole), false)).toEqual({});
    world.records = { declaration: { version: programVersion(), cluster: local } };
    expect((await findGap(local, plan, having(whole), false)).repair?.taken).toEqual([]);
  });

  it.each(['credentials', 'credentials-2'])('repeats them if volume %s would be made again empty', async (name) => {
    const gapOf = async (action: ResourceChange['action']) => {
      const plan = planWith(allBut(), { ...finished, credentials: {} });
      const address = `docker_volume.${name}`;
      const volume = { address, action, before: undefined, after: {}, unknown: {}, reason: undefined };
      const resources = new Map([...plan.resources, [address, volume]]);
      return findGap(local, { ...plan, resources }, having(whole), false);
    };
    expect(await gapOf('none')).toEqual({});
    expect((await gapOf('create')).repair?.taken).toEqual([]);
  });

  it('leaves a machine that is no member to adopt', async () => {
    world.members = [1, 2];
    expect(await findGap(onHosts, planWith(ofTwoMachines, finished), having(spread), false)).toEqual({
      needsAdopt: true,
    });
  });

  it('refuses hosts that lack a member', async () => {
    world.members = [1, 2, 3, 4];
    await expect(findGap(onHosts, planWith([], {}), having(spread), true)).rejects.toThrow('hosts lacks machine 4');
  });
});

describe('removeUnmanagedServer', () => {
  beforeEach(() => {
    having(whole);
    world.managed = { ids: allBut('id-2'), marker: 'ours', hasNetwork: false };
  });

  it('waits as a roll does, stops the server, and removes only its container', async () => {
    expect(await removeUnmanagedServer(local, 2)).toBe(true);
    expect(world.done).toEqual(['await id-2', `stop ${server(2).name}`, 'container rm --force id-2']);
  });

  it('leaves a server that cannot be spared', async () => {
    world.objection = new UserError('the others are not healthy');
    await expect(removeUnmanagedServer(local, 2)).rejects.toThrow('not healthy');
    expect(world.done).toEqual(['await id-2']);
  });

  it.each([
    [undefined, /was not touched: .* adopt/],
    ['other', /was not touched: .* another cluster/],
  ])('refuses without proof, with the marker %s', async (marker, message) => {
    world.managed = { ids: [], marker, hasNetwork: false };
    await expect(removeUnmanagedServer(local, 2)).rejects.toThrow(message);
    expect(world.done).toEqual([]);
  });

  it('does nothing for a managed server, an empty slot, a standalone cluster or a state without the cluster', async () => {
    expect(await removeUnmanagedServer(local, 1)).toBe(false);
    expect(await removeUnmanagedServer(local, 4)).toBe(false);
    expect(await removeUnmanagedServer(hookCluster(parseSettings({ context: { prefix } }), 'image'), 2)).toBe(false);
    world.managed = undefined;
    expect(await removeUnmanagedServer(local, 2)).toBe(false);
    expect(world.done).toEqual([]);
  });
});

describe('sweepBeforeTeardown', () => {
  it("removes a proven server with its volume, and leaves the state's objects to Terraform", async () => {
    world.managed = { ids: allBut(), marker: undefined, hasNetwork: false };
    await sweepBeforeTeardown(local, having([...whole, server(4), data(4)]));
    expect(world.done).toEqual(['container rm --force id-4', `volume rm ${data(4).name}`]);
  });

  it('does the same for a standalone cluster', async () => {
    const standalone = { ...local, ownStack: undefined };
    world.records = { declaration: { cluster: standalone } };
    world.managed = { ids: allBut(), marker: undefined, hasNetwork: false };
    await sweepBeforeTeardown(standalone, having([...whole, server(4), data(4)]));
    expect(world.done).toEqual(['container rm --force id-4', `volume rm ${data(4).name}`]);
  });

  it('archives before it removes a declared server', async () => {
    world.managed = { ids: allBut('id-2'), marker: 'ours', hasNetwork: false };
    await sweepBeforeTeardown({ ...local, backup: parseSettings({ context: { backup: {} } }).backup }, having(whole));
    expect(world.done).toEqual(['archive', 'container rm --force id-2']);
  });

  it.each<[string, typeof world.managed]>([
    ['has no proof', { ids: [], marker: undefined, hasNetwork: false }],
    ['has another marker', { ids: ['net'], marker: 'other', hasNetwork: false }],
    ['has nothing of the cluster', undefined],
    ['cannot be read', new UserError('the backend does not answer')],
  ])('removes nothing if the state %s', async (_, managed) => {
    world.managed = managed;
    await sweepBeforeTeardown(local, having(whole));
    expect(world.done).toEqual([]);
  });
});

describe('reviewUnmanaged', () => {
  type Said = Parameters<typeof reviewUnmanaged>[2];
  const nodes = [1, 2].map((node) => ({ container: server(node).name, action: 'restored', causes: [] }));
  const said = { changes: { nodes }, remarks: ['earlier'] } as unknown as Said;

  beforeEach(() => {
    having(whole);
  });

  it('says that a proven container is taken in, and does not call it gone', async () => {
    expect(await reviewUnmanaged(local, planWith(allBut('id-2'), finished), said)).toEqual({
      changes: { nodes: [nodes[0], { ...nodes[1], causes: [{ setting: 'the state lacks its container' }] }] },
      remarks: ['earlier', expect.stringContaining(`The state lacks container ${server(2).name}, which`)],
    });
  });

  it('warns that an undeclared server is removed, or remarks on it if the plan has no changes', async () => {
    having([...whole, server(4), data(4)]);
    const review = async (any: boolean) =>
      reviewUnmanaged(local, planWith(allBut(), finished), { ...said, changes: { ...said.changes, any } });
    const remark: unknown = expect.stringContaining(`The state lacks container ${server(4).name}`);
    const removal: unknown = expect.stringContaining(`The code does not declare container ${server(4).name}`);
    expect(await review(true)).toMatchObject({ remarks: ['earlier', remark], warnings: [removal] });
    expect(await review(false)).toEqual({ changes: { nodes, any: false }, remarks: ['earlier', remark, removal] });
  });

  it('refuses what is unproven and in the way, and names adopt', async () => {
    const plan = planWith([], { guard: {} });
    expect((await reviewUnmanaged(local, plan, said)).refusals).toBeUndefined();
    const address = 'docker_container.replica1';
    const created: ResourceChange = {
      address,
      action: 'create',
      before: undefined,
      after: { name: server(2).name },
      unknown: {},
      reason: undefined,
    };
    const resources = new Map([...plan.resources, [address, created]]);
    const { refusals } = await reviewUnmanaged(local, { ...plan, resources }, said);
    expect(refusals).toEqual([expect.stringMatching(/not known whether this stack has created that.* adopt/)]);
  });

  it('adds nothing to a whole state, or to what Guard says', async () => {
    expect(await reviewUnmanaged(local, planWith(allBut(), finished), said)).toEqual({ changes: { nodes } });
    expect(await reviewUnmanaged(local, planWith([], {}), said)).toEqual({});
  });
});
