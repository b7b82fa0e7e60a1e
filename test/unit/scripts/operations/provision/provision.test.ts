import { spawnSync } from 'node:child_process';
import { beforeEach, expect, it, vi } from 'vitest';
import { parseSettings } from '../../../../../cluster/settings/sources.js';
import { readFirewall } from '../../../../../scripts/access/firewall.js';
import { changeAsRoot } from '../../../../../scripts/access/root-shell.js';
import { sshProblem } from '../../../../../scripts/access/ssh-command.js';
import { InterruptedError, messageOf } from '../../../../../scripts/lib/errors.js';
import { changeCluster } from '../../../../../scripts/operations/entry/change-cluster.js';
import { stopRecord } from '../../../../../scripts/operations/provision/docker.js';
import { factsIn } from '../../../../../scripts/operations/provision/facts.js';
import { provision } from '../../../../../scripts/operations/provision/provision.js';
import { survey, type Survey } from '../../../../../scripts/operations/provision/survey.js';

vi.mock('../../../../../scripts/access/firewall.js');
vi.mock('../../../../../scripts/access/root-shell.js');
vi.mock('../../../../../scripts/operations/entry/change-cluster.js');
vi.mock('../../../../../scripts/operations/firewall/other-sources.js', () => ({ findOtherSources: () => [] }));
vi.mock('../../../../../scripts/operations/provision/survey.js');

const machine = { id: 1, ssh: 'root@10.0.0.1', address: '10.0.0.1', state: 'active' } as const;

async function failureAfter(found: Survey): Promise<string> {
  vi.mocked(survey).mockResolvedValue(found);
  const request = { settings: parseSettings({}), machines: [machine], disks: new Map<number, string>() };
  return provision({ ...request, isDryRun: false, confirm: async () => Promise.resolve() }).then(() => '', messageOf);
}

beforeEach(() => {
  vi.spyOn(console, 'log').mockReturnValue();
});

it.each([
  ['ssh: connect to host 10.0.0.1 port 22: Connection timed out', true],
  ['Host key verification failed.', false],
  ['Permission denied (publickey).', false],
])('after "%s", the advice to mark the machine lost is given: %s', async (printed, isGiven) => {
  const problem = sshProblem(machine, printed);
  const message = await failureAfter({ plans: [], unreachable: [problem] });
  expect(message).toContain(problem);
  expect(message.includes("'lost'")).toBe(isGiven);
});

it('takes no further step after a Ctrl-C that came while the lock was released', async () => {
  vi.mocked(changeCluster).mockImplementation(async (_command, _what, work) => {
    const end = new AbortController();
    const live = { docker: { engineOf: vi.fn() } };
    const result = await work(live as never, { cancellation: { end: end.signal } } as never);
    end.abort(new InterruptedError('SIGINT', 'interrupted'));
    return result;
  });
  vi.mocked(readFirewall).mockResolvedValue({ kind: 'absent', hasFormerTable: true, lacksDockerRules: false });
  const plan = {
    ...{ machine, facts: factsIn('has group'), device: undefined },
    ...{ steps: [], inTurn: [], refusals: [], undone: [], warnings: [] },
    rules: { machines: [machine.address], networks: ['10.0.1.0/24'], clientPorts: [5432], machinePorts: [7001] },
    retirement: { title: 'Remove the former table', script: 'true' },
  };
  expect(await failureAfter({ plans: [plan], unreachable: [] })).toBe('interrupted');
  expect(changeAsRoot).not.toHaveBeenCalled();
});

it.each([
  ['keeps the note of a stopped server if Docker does not answer', 1, ''],
  ['drops that note if the server is gone', 0, 'dropped\n'],
])('%s', (_, status, printed) => {
  const fakes = `docker() { return ${status}; }; sync() { :; }; rm() { echo dropped; }`;
  const script = `${fakes}\n${stopRecord('shop').end('shop-primary').script}`;
  expect(spawnSync('bash', ['-euc', script], { encoding: 'utf8' }).stdout).toBe(printed);
});
