/** Which machines a deploy tests for signals, and which deploys go on without them. */
import { describe, expect, it, vi } from 'vitest';
import { trySignals, type Signals } from '../../../../../scripts/access/signals.js';
import { isRestoreDue } from '../../../../../scripts/operations/backups/pending-restore.js';
import type { PendingDeploy } from '../../../../../scripts/operations/checks/pending-deploy.js';
import { checkSignals, findSignals } from '../../../../../scripts/operations/checks/signal-check.js';
import { trySettings } from '../../../../../scripts/operations/checks/trial.js';
import { endsOf } from '../../../../../scripts/operations/machines/try-ports.js';
import { versionChangeIn } from '../../../../../scripts/operations/upgrade/check.js';
import { isUpgradeUnsettled } from '../../../../../scripts/operations/upgrade/decide.js';
import { clusterOn, dockerOver, machinesIn, three, type States } from '../../fake-machines.js';

vi.mock(import('../../../../../scripts/access/signals.js'), async (original) => ({
  ...(await original()),
  trySignals: vi.fn(),
}));
vi.mock('../../../../../scripts/operations/upgrade/check.js', () => ({ versionChangeIn: vi.fn() }));
vi.mock('../../../../../scripts/operations/upgrade/decide.js', () => ({ isUpgradeUnsettled: vi.fn() }));
vi.mock('../../../../../scripts/operations/backups/pending-restore.js');

type Fault = 'container' | 'exec' | 'unknown';

interface Given {
  /** By machine. */
  readonly faults?: Readonly<Record<number, Fault>>;
  readonly states?: States;
  /** The machines that have a server. @default - 1, 2 and 3 */
  readonly members?: readonly number[];
  readonly rolls?: boolean;
  readonly isBuilt?: boolean;
  /** `left`: the cluster has data, and restoreFrom is still in the code. */
  readonly restore?: 'due' | 'left';
  readonly upgrade?: 'begins' | 'finish' | 'undo';
}

function signalsOf(fault: Fault | undefined): Signals {
  if (fault === undefined) return { kind: 'allowed' };
  return fault === 'unknown' ? { kind: fault, problem: 'no space' } : { kind: 'denied', scope: fault };
}

function deployOf({ faults = {}, states, members = [1, 2, 3], rolls, isBuilt = true, upgrade, ...more }: Given) {
  const machines = machinesIn({ ...three, ...states });
  const restoreFrom = { to: 'latest', allowPartial: false, restorePoint: false };
  const cluster = { ...clusterOn(machines), ...(more.restore && { restoreFrom }) };
  const [started, trials]: [number[], number[]] = [[], []];
  const docker = dockerOver(machines, ({ id }, command) => {
    if (command.endsWith('try-settings')) trials.push(id);
    return '';
  });
  vi.mocked(trySignals).mockImplementation(async ({ machine }) => {
    started.push(machine?.id ?? 0);
    return Promise.resolve(signalsOf(faults[machine?.id ?? 0]));
  });
  const decision = upgrade === 'finish' || upgrade === 'undo' ? upgrade : 'nothing';
  const upgrades = upgrade === 'begins' || upgrade === 'undo';
  vi.mocked(versionChangeIn).mockReturnValue({ refusals: [], upgrades, decision });
  vi.mocked(isUpgradeUnsettled).mockReturnValue(decision !== 'nothing');
  vi.mocked(isRestoreDue).mockResolvedValue(more.restore === 'due');
  const servers = cluster.nodes
    .filter(({ id }) => members.includes(id))
    .map(({ id, volume }) => {
      const signal = { known: faults[id] !== 'unknown', stdout: faults[id] === undefined ? 'allowed\n' : 'denied\n' };
      return { id, volume, fromContainer: { signal } };
    });
  const { definitions } = clusterOn(machinesIn(three));
  const containers = servers.map(({ id }) => ({ node: id, definition: rolls ? 'former' : definitions[id] }));
  const objects = { containers, volumes: servers.map(({ volume }) => volume) };
  const seen = { servers, objects } as unknown as PendingDeploy['seen'];
  const known = { cluster, docker, seen, isBuilt, ends: endsOf(cluster, seen.objects, docker) };
  return { deploy: { ...known, signals: async () => findSignals(known) } as unknown as PendingDeploy, started, trials };
}

describe('a container for the test', () => {
  it.each<[string, Given, number[]]>([
    ['is started nowhere if the servers stay, and have passed', {}, []],
    ['is started on every machine before a roll', { rolls: true }, [1, 2, 3]],
    ['is started on a new machine', { states: { 4: 'active' } }, [4]],
    ['is started where the server does not answer', { faults: { 2: 'unknown' } }, [2]],
    ['is not started on a marked machine', { rolls: true, states: { 1: 'leaving', 2: 'lost', 4: 'active' } }, [3, 4]],
    ['waits for the image', { members: [], isBuilt: false }, []],
  ])('%s', async (_, given, expected) => {
    const { deploy, started } = deployOf(given);
    expect(await checkSignals(deploy)).toMatchObject({ refusals: [], unanswered: [] });
    expect(started).toEqual(expected);
  });
});

describe('a deploy', () => {
  const replaced: States = { 3: 'lost', 4: 'active' };

  it.each<[string, Given, number]>([
    ['of a setting', { faults: { 2: 'container' } }, 2],
    ['of a new cluster', { faults: { 3: 'container' }, members: [] }, 3],
    ['that adds the faulty machine', { faults: { 4: 'container' }, states: { 4: 'active' } }, 4],
    ['with a restoreFrom that is left over', { faults: { 2: 'container' }, restore: 'left', rolls: true }, 2],
    ['that rolls beside a marked machine', { faults: { 2: 'container' }, states: replaced, rolls: true }, 2],
    ['that rolls and adds a server', { faults: { 2: 'container' }, states: { 4: 'active' }, rolls: true }, 2],
    ['whose replacement could run no server', { faults: { 4: 'container' }, states: replaced }, 4],
    ['whose restore would hang', { faults: { 1: 'container' }, members: [], restore: 'due' }, 1],
    ['that upgrades, although a machine is marked', { faults: { 2: 'exec' }, states: replaced, upgrade: 'begins' }, 2],
  ])('%s is refused', async (_, given, id) => {
    expect((await checkSignals(deployOf(given).deploy)).refusals).toEqual([
      expect.stringMatching(new RegExp(`^on machine ${id}.* may not signal .* 29\\.10\\.1`)),
    ]);
  });

  it.each<[string, Given]>([
    ['that replaces a dead machine beside a faulty one', { faults: { 2: 'container' }, states: replaced }],
    ['whose replacement can run a server', { faults: { 4: 'exec' }, states: replaced }],
    ['that adds the replacement of the faulty machine', { faults: { 2: 'container' }, states: { 4: 'active' } }],
    ['of a setting', { faults: { 2: 'exec' }, rolls: true }],
    ['of an image that is not built', { faults: { 2: 'container' }, isBuilt: false }],
    ['of a new cluster', { faults: { 3: 'exec' }, members: [] }],
    ['that restores', { faults: { 2: 'container' }, restore: 'due', rolls: true }],
    ['that finishes an upgrade', { faults: { 1: 'container' }, upgrade: 'finish' }],
    ['that undoes an upgrade', { faults: { 1: 'container' }, upgrade: 'undo' }],
  ])('%s goes on with a warning', async (_, given) => {
    const remarks = [expect.stringContaining('may not signal')];
    expect(await checkSignals(deployOf(given).deploy)).toMatchObject({ refusals: [], remarks });
  });

  it.each(['leaving', 'lost'] as const)('that marks the faulty machine %s finds nothing', async (state) => {
    const { deploy } = deployOf({ faults: { 2: 'container' }, states: { 2: state, 4: 'active' } });
    expect(await checkSignals(deploy)).toMatchObject({ refusals: [], remarks: [], unchecked: [] });
  });

  it('goes on if the test cannot be made, and says so', async () => {
    const unchecked = [expect.stringMatching(/machine 2.* may send signals: no space\.$/)];
    const { deploy } = deployOf({ faults: { 2: 'unknown' } });
    expect(await checkSignals(deploy)).toMatchObject({ refusals: [], unanswered: [], unchecked });
  });

  it.each<[Given, number[]]>([
    [{ faults: { 1: 'container', 2: 'exec' } }, [2]],
    [{ faults: { 1: 'container' }, members: [] }, [2]],
    [{ faults: { 1: 'container', 2: 'container', 3: 'container' } }, []],
  ])('with %j tries its settings only on the machines %j', async (given, expected) => {
    const { deploy, trials } = deployOf(given);
    await trySettings(deploy.cluster, deploy.seen.objects, deploy.docker, await deploy.signals());
    expect(trials).toEqual(expected);
  });
});
