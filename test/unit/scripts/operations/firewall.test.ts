/** How a deploy, `start` and a destroy change the rules of the machines' firewall. */
import { describe, expect, it, vi } from 'vitest';
import { admissionOf, type Admission } from '../../../../cluster/firewall.js';
import type { HookCluster } from '../../../../cluster/hook-input.js';
import type { ClusterObjects, Docker, Pooler } from '../../../../scripts/access/docker.js';
import { admissionIn } from '../../../../scripts/access/firewall-rules.js';
import { removeUnusedRules } from '../../../../scripts/operations/firewall/remove-rules.js';
import { Widening } from '../../../../scripts/operations/firewall/widen-rules.js';
import { firewall } from '../../../../scripts/operations/reconcile/firewall-step.js';
import type { Run } from '../../../../scripts/operations/shared/step.js';
import { containerName } from '../../../../cluster/topology.js';
import { shownFirewall } from '../fake-firewall.js';
import { clusterOn, dockerOver, machinesIn, prefix, three, viewOn, type States } from '../fake-machines.js';
import { container, silentReport } from '../fakes.js';

const [office, shop] = ['10.0.1.0/24', '10.0.7.0/24'];
const named = { firewall: [office] };
const replaced: States = { ...three, 3: 'leaving', 4: 'active' };
const addresses = (...ids: number[]) => ids.map((id) => `192.0.2.${id}`);

type Fault = 'absent' | 'silent' | 'unreadable' | 'read-only' | 'flushed';

/** Machines of which 1 to 3 have servers, and the rules of a deploy that has named the office. */
class Machines {
  readonly rules = new Map<number, Admission | undefined>(
    [1, 2, 3].map((id) => [id, admissionOf(clusterOn(machinesIn(three), named))]),
  );
  readonly faults = new Map<number, Fault>();
  /** Each as `set 2`. */
  readonly requests: string[] = [];
  readonly notes: string[] = [];
  readonly report = { ...silentReport(), note: (line: string) => this.notes.push(line) };
  readonly cluster: HookCluster;
  readonly docker: Docker;
  servers = [1, 2, 3];
  poolers: Pooler[] = [];

  constructor(
    private readonly states: States,
    context: Readonly<Record<string, unknown>> = named,
  ) {
    this.cluster = clusterOn(machinesIn(states), context);
    this.docker = dockerOver(machinesIn(states), ({ id }, command) => this.#answer(id, command));
    vi.spyOn(this.docker, 'objects').mockImplementation(async () => Promise.resolve(this.objects));
  }

  get objects(): ClusterObjects {
    const silent = { problem: 'it does not answer' };
    return {
      containers: this.servers.map((id) => ({ ...container(id), container: containerName(prefix, id) })),
      poolers: this.poolers,
      machines: machinesIn(this.states).map((one) => ({ ...one, ...(this.faults.get(one.id) === 'silent' && silent) })),
      volumes: [],
      networks: [],
    };
  }

  get writes(): string[] {
    return this.requests.filter((request) => !request.startsWith('show'));
  }

  async widen(hasNewMachine = true) {
    const widening = new Widening(this.cluster, this.docker);
    return { widening, problems: await widening.widen(this.objects, { hasNewMachine }) };
  }

  /** @returns the message with which the pass would fail */
  async step(hook: 'version' | undefined, view = viewOn(this.states)): Promise<string | undefined> {
    const { cluster, docker, report, objects } = this;
    const run = { cluster, docker, report, hook, seen: { objects, view } } as unknown as Run;
    if (firewall.isDue(run)) await firewall.apply(run);
    return run.failure?.message;
  }

  #answer(id: number, command: string): string | undefined {
    const [verb, fault] = [/pgraft-ports (show|set|remove) /.exec(command)?.[1], this.faults.get(id)];
    if (fault === 'silent') return undefined;
    if (verb === undefined) return '';
    this.requests.push(`${verb} ${id}`);
    if (fault === 'absent') return 'absent\n';
    if (fault === 'unreadable' || (fault === 'read-only' && verb !== 'show')) return 'the disk is full\nstatus=1\n';
    if (verb === 'show') return shownFirewall(this.rules.get(id), fault === 'flushed' ? [] : undefined);
    this.rules.set(id, admissionIn(/# admission .*/.exec(command)?.[0] ?? ''));
    return 'status=0\n';
  }
}

describe('before a deploy tries ports or starts a container', () => {
  it('a new machine is admitted everywhere, and neither a leaving one nor a former network loses access', async () => {
    const machines = new Machines(replaced, { firewall: [shop] });
    await machines.widen();
    for (const id of [1, 2, 3])
      expect(machines.rules.get(id)).toMatchObject({ machines: addresses(1, 2, 3, 4), networks: [office, shop] });
    expect(machines.rules.get(4)).toMatchObject({ machines: addresses(1, 2, 3, 4), networks: [shop] });
  });

  it('the ports of new poolers are closed', async () => {
    const machines = new Machines(three, { ...named, pooler: true });
    await machines.widen(false);
    expect(machines.rules.get(2)?.clientPorts).toEqual([5432, 6432, 6433, 6777, 8008]);
  });

  it('a lost machine is not asked, and one that has already left gets no rules again', async () => {
    const machines = new Machines({ 1: 'lost', 2: 'active', 3: 'leaving', 4: 'active' });
    machines.servers = [2];
    machines.rules.delete(3);
    await machines.widen();
    expect(machines.writes.sort()).toEqual(['set 2', 'set 4']);
    expect(machines.rules.get(4)?.machines).toEqual(addresses(2, 4));
  });

  it('code without networks asks no machine, unless former rules may keep a new one out', async () => {
    const machines = new Machines(replaced, {});
    await machines.widen(false);
    expect(machines.requests).toEqual([]);
    await machines.widen();
    expect(machines.rules.get(1)?.machines).toEqual(addresses(1, 2, 3, 4));
    expect(machines.rules.get(4)).toBeUndefined();
  });

  it('a machine that fails keeps no other from its rules, and the checks speak of one without a firewall', async () => {
    const machines = new Machines(replaced);
    machines.faults.set(1, 'read-only').set(2, 'absent').set(3, 'unreadable');
    expect((await machines.widen()).problems).toEqual([expect.stringMatching(/machine 1 .*the disk is full/)]);
    expect(machines.rules.get(4)).toBeDefined();
  });

  it('a refusal puts the former rules back', async () => {
    const machines = new Machines(replaced, { firewall: [shop] });
    const before = [1, 2, 3, 4].map((id) => machines.rules.get(id));
    expect(await (await machines.widen()).widening.takeBack()).toEqual([]);
    expect(machines.writes).toHaveLength(8);
    expect([1, 2, 3, 4].map((id) => machines.rules.get(id))).toEqual(before);
  });
});

describe('at the end of a deploy', () => {
  it('the rules are exact, and a machine that has left has none', async () => {
    const machines = new Machines(replaced, { firewall: [shop] });
    await machines.widen();
    machines.servers = [1, 2, 4];
    expect(await machines.step('version')).toBeUndefined();
    for (const id of [1, 2, 4]) expect(machines.rules.get(id)).toEqual(admissionOf(machines.cluster));
    expect(machines.rules.get(3)).toBeUndefined();
  });

  it.each(['version', undefined] as const)(
    "machines that a recovery has given up still reach Raft's port, which stops their servers (hook: %s)",
    async (hook) => {
      const machines = new Machines({ 1: 'active', 2: 'lost', 3: 'lost' });
      machines.servers = [1];
      await machines.step(hook, viewOn({ 1: 'active' }, 1));
      expect(machines.rules.get(1)).toMatchObject({ machines: addresses(1), lost: addresses(2, 3) });
    },
  );

  it('a machine that is no longer listed as lost loses that access', async () => {
    const machines = new Machines(three);
    const declared = admissionOf(machines.cluster);
    machines.rules.set(1, declared && { ...declared, lost: addresses(4) });
    await machines.step('version');
    expect(machines.rules.get(1)).toEqual(declared);
  });

  it('a pooler that is still there keeps its machine and its port behind the rules', async () => {
    const machines = new Machines(replaced);
    machines.servers = [1, 2, 4];
    const postgres = { host: '192.0.2.3', port: 6432 };
    machines.poolers = [{ container: `${prefix}-rw-3`, status: 'exited', leads: 'primary', connections: 1, postgres }];
    await machines.step('version');
    expect(machines.rules.get(3)).toMatchObject({ machines: addresses(1, 2, 3, 4), clientPorts: [5432, 6432, 8008] });
  });

  it('nothing is written if the rules are as declared', async () => {
    const machines = new Machines(three);
    await machines.widen(false);
    await machines.step('version');
    await machines.step(undefined);
    expect([machines.writes, machines.notes]).toEqual([[], []]);
  });

  it.each([{}, { firewall: 'own' }])('the rules go if the code has %o, but never in start', async (context) => {
    const machines = new Machines(three, context);
    await machines.step(undefined);
    expect(machines.requests).toEqual([]);
    await machines.step('version');
    expect(machines.writes).toEqual(['remove 1', 'remove 2', 'remove 3']);
    expect(machines.notes).toEqual([expect.stringMatching(/^warning: .* are removed on machine 1/)]);
  });

  it.each(['silent', 'read-only'] as const)('a %s machine fails the hook, and start only warns', async (fault) => {
    const machines = new Machines(three, { firewall: [shop] });
    machines.faults.set(2, fault);
    expect(await machines.step('version')).toMatch(/the cluster is deployed, but .*(does not answer|disk is full)/);
    expect(machines.rules.get(3)?.networks).toEqual([shop]);
    expect(await machines.step(undefined)).toBeUndefined();
    expect(machines.notes.at(-1)).toMatch(/^warning: the firewall of machine 2/);
  });

  it('a recovery onto machines without a working firewall finishes', async () => {
    const machines = new Machines(three);
    machines.rules.clear();
    machines.faults.set(1, 'absent').set(2, 'read-only').set(3, 'unreadable');
    expect(await machines.step('version')).toBeUndefined();
    expect(machines.notes.map((note) => /^warning: .*?(machine \d)/.exec(note)?.[1])).toEqual([
      'machine 2',
      'machine 3',
    ]);
  });
});

describe('start', () => {
  it('sets rules that are missing or not in force', async () => {
    const machines = new Machines(three);
    machines.rules.delete(1);
    machines.faults.set(3, 'flushed');
    await machines.step(undefined);
    expect(machines.writes).toEqual(['set 1', 'set 3']);
  });

  it('drops a machine only if a primary says that it is no member', async () => {
    const two: States = { 1: 'active', 2: 'active' };
    const machines = new Machines(two);
    machines.servers = [1, 2];
    await machines.step(undefined, viewOn(two, 3));
    await machines.step(undefined, { ...viewOn(two, 2), nodes: [] });
    expect(machines.writes).toEqual([]);
    await machines.step(undefined, viewOn(two, 2));
    expect(machines.rules.get(1)?.machines).toEqual(addresses(1, 2));
  });
});

describe('a destroy', () => {
  it('removes the rules where no container is left, whatever the code names', async () => {
    const machines = new Machines(three, {});
    machines.servers = [2];
    await removeUnusedRules(prefix, machines);
    expect(machines.writes).toEqual(['remove 1', 'remove 3']);
  });

  it('ends beside a firewall that fails, but not beside a machine that does not answer', async () => {
    const machines = new Machines(three);
    machines.servers = [];
    machines.faults.set(1, 'read-only');
    await removeUnusedRules(prefix, machines);
    expect(machines.notes).toEqual([expect.stringMatching(/^warning: .* may stay closed: .*machine 1/)]);
    machines.faults.set(2, 'silent');
    await expect(removeUnusedRules(prefix, machines)).rejects.toThrow('machine 2');
  });
});
