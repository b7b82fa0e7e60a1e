import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { admissionOf, type Firewall } from '../../../../cluster/firewall.js';
import { withLive, type Live } from '../../../../scripts/access/open.js';
import { readClients } from '../../../../scripts/catalog/follow-up.js';
import { withDeployedFirewall } from '../../../../scripts/operations/checks/deployed-firewall.js';
import { checkFirewallClients } from '../../../../scripts/operations/checks/firewall-clients.js';
import { changesOf } from '../../../../scripts/plan/changes.js';
import { fromStateAlone } from '../../../../scripts/plan/limits.js';
import { reviewMarkdown } from '../../../../scripts/plan/markdown.js';
import { review } from '../../../../scripts/plan/review.js';
import type { ReviewInput } from '../../../../scripts/plan/situation.js';
import { readPlan } from '../../../../scripts/plan/terraform-plan.js';
import { shownFirewall } from '../fake-firewall.js';
import { clusterOn, dockerOver, machinesIn, three, threeMachines, viewOn } from '../fake-machines.js';
import { deployed, planOf, type Drift, type World } from './worlds.js';

vi.mock('../../../../scripts/access/open.js', { spy: true });
vi.mock('../../../../scripts/catalog/follow-up.js', { spy: true });
vi.mock('../../../../scripts/catalog/pools.js');

const office = ['10.0.1.0/24'];
const unasked = { kind: 'unknown', problem: '--state-only asks no machine', withoutDocker: true } as const;

function inputOf(before: Partial<World> | undefined, after: Partial<World>, drift?: Drift): ReviewInput {
  const world = before && { ...deployed, ...before };
  return {
    ...{ prefix: 'pgraft', shrinkBelowMajority: false, firstUnfinished: false, others: [], obstacles: [], remarks: [] },
    changes: changesOf('pgraft', readPlan(planOf(world, { ...deployed, ...after }, drift))),
    situation: world ? { kind: 'live', view: viewOn(three, world.nodes) } : { kind: 'absent' },
    machines: threeMachines,
  };
}

const edit = (from: Firewall | undefined, to: Firewall | undefined) => inputOf({ firewall: from }, { firewall: to });

describe('the review of the setting firewall', () => {
  it.each<[Firewall | undefined, Firewall | undefined, RegExp[]]>([
    [undefined, office, [/^The firewall closes .* to all but 10.0.1.0\/24 and .* everybody else loses access/]],
    ['own', office, [/everybody else loses access/]],
    [office, ['10.0.0.0/22'], [/^firewall goes [^:]*: clients in 10.0.0.0\/24 and 10.0.2.0\/23 gain access/]],
    [['10.0.0.0/23', 'fd00::/8'], office, [/\/24: clients in 10.0.0.0\/24 and fd00::\/8 lose access\.$/]],
    [office, ['10.0.2.7/32'], [/clients in 10.0.1.0\/24 lose access, and clients in 10.0.2.7 gain access/]],
    [office, undefined, [/^firewall is removed, .* only 10.0.1.0\/24: everybody gains access/]],
    [office, 'own', [/^firewall becomes own, .* everybody gains access .* unless your own firewall/]],
    [undefined, 'own', []],
    ['own', undefined, []],
  ])('names who gains and who loses from %j to %j, also from the state alone', (from, to, expected) => {
    const input = edit(from, to);
    const cares = expected.map((care): unknown => expect.stringMatching(care));
    const level = cares.length === 0 ? 'safe' : 'careful';
    expect(review(input)).toMatchObject({ level, cares, edits: [{ setting: 'firewall' }] });
    const alone = review({ ...input, situation: unasked, stateOnly: true });
    expect(fromStateAlone(alone, input.changes.edits).cares).toEqual(cares);
  });

  it('shows a moved network in a comment', async () => {
    const comment = reviewMarkdown(review(edit(office, ['10.0.2.0/24'])), '');
    await expect(comment).toMatchFileSnapshot(join(import.meta.dirname, 'golden', 'another-network-of-clients.md'));
  });

  it('takes nothing from anybody in a first deploy', () => {
    expect(review(inputOf(undefined, { firewall: office }))).toMatchObject({
      level: 'safe',
      firewall: "The ports admit the cluster's machines, and clients from 10.0.1.0/24.",
    });
  });

  it('says nothing in a deploy that leaves the rules as they are', () => {
    const made = review(inputOf({ firewall: office }, { firewall: office, postgresSettings: { work_mem: '8MB' } }));
    expect(made.level).toBe('safe');
    expect(made).not.toHaveProperty('firewall');
  });

  it.each([{ gone: ['terraform_data.version'] }, { tainted: ['terraform_data.version'] }])(
    'does not claim to know the deployed networks after a failed deploy: %j',
    (drift) => {
      expect(review(inputOf({ firewall: office }, { firewall: office }, drift)).cares).toContainEqual(
        expect.stringContaining('The state does not tell whom the firewall admits now'),
      );
    },
  );

  it.each<[string, Partial<World>, Partial<World>, Drift, boolean]>([
    ['a failed deploy', { firewall: office }, {}, { gone: ['terraform_data.version'] }, true],
    ['provision', {}, { nodes: 4 }, {}, true],
    ['provision, and a plan that leaves them', {}, {}, {}, false],
  ])('asks the machines for rules that the state lacks, after %s', async (_, before, after, drift, opens) => {
    const input = inputOf(before, after, drift);
    const plan = readPlan(planOf({ ...deployed, ...before }, { ...deployed, ...after }, drift));
    const rules = admissionOf(clusterOn(threeMachines, { firewall: office }));
    const docker = dockerOver(threeMachines, ({ id }) => shownFirewall(id === 2 ? rules : undefined));
    const changes = await withDeployedFirewall(input.changes, { prefix: 'pgraft', plan, docker });
    const warns = (given: ReviewInput) => review(given).cares.some((one) => one.includes('everybody gains access'));
    expect([warns(input), warns({ ...input, changes })]).toEqual([false, opens]);
  });

  it('names the machines that come and go', () => {
    const machines = machinesIn({ ...three, 4: 'active' });
    const sentence = (from: number, to: number, firewall = office) =>
      review({ ...inputOf({ firewall, nodes: from }, { firewall, nodes: to }), machines }).firewall;
    expect(sentence(3, 4)).toMatch(/\. The deploy admits machine 4 \(root@192.0.2.4\) before it tries the ports\.$/);
    expect(sentence(4, 3)).toMatch(/\. Once its server has left, machine 4 \S+ loses a machine's access\.$/);
    expect(sentence(4, 3, ['192.0.2.0/24'])).toMatch(/but keeps a client's access\.$/);
  });

  it('says what stays open to a lost machine', () => {
    const shrink = inputOf({ firewall: office, nodes: 4 }, { firewall: office, nodes: 3 });
    const { firewall } = review({ ...shrink, machines: machinesIn({ ...three, 4: 'lost' }) });
    expect(firewall).toMatch(/machine 4 \S+ loses a machine's access\. Raft's port stays open to it/);
  });
});

describe('the connected clients', () => {
  async function checked(input: ReviewInput, problems: string[] = []) {
    const docker = dockerOver(threeMachines, (_, command) =>
      command.startsWith('network ls') ? 'a1\nb2\n' : '[{"Subnet":"172.18.0.0/16"}]\nnull\n',
    );
    vi.mocked(withLive)
      .mockClear()
      .mockImplementation(async (_, work) =>
        work({ prefix: 'pgraft', docker, secrets: { superuser_password: 'x' } } as Live),
      );
    const addresses = ['10.0.1.5', '10.0.2.7', '10.0.2.7', '192.0.2.2', '172.18.0.3', '127.0.0.1', null];
    const clients = addresses.map((address) => ({ role: 'web', database: 'shop', isReplication: false, address }));
    vi.mocked(readClients).mockResolvedValue({ clients, problems });
    return checkFirewallClients(input);
  }

  it.each([[undefined], [['10.0.0.0/8']]])('are named if the rules cut them off, after %j', async (from) => {
    expect(await checked(edit(from, office))).toEqual({
      warnings: ['The firewall cuts off clients that are connected now: 2 sessions of web in shop from 10.0.2.7.'],
      unchecked: [],
    });
  });

  it('are not asked for if nobody loses access', async () => {
    expect(await checked(edit(office, ['10.0.0.0/16']))).toEqual({ warnings: [], unchecked: [] });
    expect(withLive).not.toHaveBeenCalled();
  });

  it('are not known where a server does not answer, or none is asked', async () => {
    const input = edit(undefined, office);
    expect((await checked(input, ['pgraft-replica1: timeout'])).unchecked).toEqual([
      'Which connected clients the firewall cuts off: pgraft-replica1: timeout.',
    ]);
    expect((await checked({ ...input, situation: unasked })).unchecked).toHaveLength(1);
    expect(withLive).not.toHaveBeenCalled();
  });
});
