import { describe, expect, it, vi } from 'vitest';
import { commandName } from '../../../../base/commands.mjs';
import { admissionOf, type Firewall } from '../../../../cluster/firewall.js';
import { answeringObjects } from '../../../../scripts/access/docker.js';
import type { Live } from '../../../../scripts/access/open.js';
import { readCluster } from '../../../../scripts/access/read.js';
import type { ClusterView } from '../../../../scripts/access/view.js';
import { readStatus } from '../../../../scripts/status/read-status.js';
import { remarksOf } from '../../../../scripts/status/remarks.js';
import { problemsOf } from '../../../../scripts/status/health.js';
import { shortStatus } from '../../../../scripts/status/short-status.js';
import { statusJson, statusPage } from '../../../../scripts/status/status-page.js';
import { firewallQuestion, formerTable, shownFirewall } from '../fake-firewall.js';
import { byParts } from '../fake-joint-query.js';
import { clusterOn, dockerOver, three, threeMachines, viewOn, withSilentMachine } from '../fake-machines.js';
import { failed, ok } from '../fakes.js';

vi.mock('../../../../scripts/access/docker.js', { spy: true });
vi.mock('../../../../scripts/access/read.js', { spy: true });

const office = ['10.0.1.0/24'];
const admitting = (firewall: Firewall) => admissionOf(clusterOn(threeMachines, { firewall }));
const wanted = admitting(office);
const calm = { archiving: null, slots: [], prepared: [], transaction: null, replay: null };
const [start, provision] = [commandName('start'), commandName('provision')];

interface Case {
  /** The stored declaration, or why it cannot be read. */
  readonly declared?: object | Error;
  /** What machine 2 says of its firewall. The others have the declared rules. */
  readonly second?: string;
  readonly cluster?: ClusterView;
  /** Machine 2 has a pooler that does not serve. */
  readonly hasBrokenPooler?: boolean;
}

async function statusWith({
  declared = clusterOn(threeMachines, { firewall: office }),
  second = shownFirewall(wanted),
  cluster = viewOn(three),
  hasBrokenPooler = false,
}: Case) {
  vi.mocked(readCluster).mockResolvedValue(cluster);
  const asked: number[] = [];
  const machines = dockerOver(threeMachines, ({ id }, command) => {
    if (!command.includes(firewallQuestion)) return '';
    asked.push(id);
    return id === 2 ? second : shownFirewall(wanted);
  });
  const rows = {
    pg_ls_waldir: [{ ...calm, wal: { bytes: 1, expected: 1, maximum: 1 } }],
    has_gaps: [{ wanted: false }],
    'as text': [{ text: null }],
    'as declared': [{ declared }],
  };
  const sql = byParts({
    query: async (_, text) =>
      declared instanceof Error && text.includes('as declared')
        ? Promise.reject(Object.assign(declared, { code: '22P02' }))
        : (Object.entries(rows).find(([part]) => text.includes(part))?.[1] ?? []),
    close: () => undefined,
  });
  const query = vi.spyOn(sql, 'query');
  const pooler = { container: 'pgraft-rw-2', leads: 'primary', status: 'running', connections: 20 } as const;
  const poolers = hasBrokenPooler ? [{ ...pooler, postgres: undefined }] : [];
  vi.mocked(answeringObjects).mockResolvedValue({ containers: [], volumes: [], networks: [], poolers });
  const [, engine] = machines.engines;
  if (engine === undefined) throw new Error('no machine 2');
  const docker: Live['docker'] = {
    ...machines,
    engineOf: () => engine,
    exec: async (name) => Promise.resolve(name === pooler.container ? failed('it hangs') : ok()),
  };
  const view = await readStatus({ prefix: 'pgraft', docker, sql } as Live);
  if (view === undefined) throw new Error('no cluster');
  return { view, asked, statements: query.mock.calls.length, problems: problemsOf(view), remarks: remarksOf(view) };
}

describe('the status of a cluster that names networks', () => {
  it('asks each machine once, and no server for a further statement', async () => {
    expect(await statusWith({})).toMatchObject({ problems: [], remarks: [], asked: [1, 2, 3], statements: 3 });
  });

  const [inForce, watched] = ['in-force=yes', 'watched=yes'];

  it.each([
    ['no-program', 'absent\n', "lacks the firewall's program", provision],
    ['missing', shownFirewall(undefined, [watched]), 'has no firewall rules', start],
    ['not-in-force', shownFirewall(wanted, [watched]), 'not in force', start],
    ['out-of-date', shownFirewall(admitting(['10.0.0.0/8'])), 'has other firewall rules', start],
    ['not-watched', shownFirewall(wanted, [inForce]), 'does not watch', provision],
    ['former-table', shownFirewall(wanted, [inForce, watched, formerTable]), 'table inet pgraft', provision],
    ['no-docker-rules', shownFirewall(wanted, [inForce, watched, 'docker-rules=gone']), 'is restarted', provision],
    ['not-in-force not-watched', shownFirewall(wanted, []), 'not in force.*It also does not watch', provision],
    [
      'out-of-date not-watched',
      shownFirewall(admitting(['10.0.0.0/8']), [inForce]),
      '',
      `${provision}, and then ${start},`,
    ],
  ])('warns of %s, and stays healthy', async (faults, second, text, command) => {
    const { view, problems, remarks } = await statusWith({ second });
    expect(problems).toEqual([]);
    expect(remarks).toEqual([expect.stringMatching(`^machine 2 .*${text}.*; ${command} repairs that$`)]);
    expect(shortStatus(view)).toContain('also shows 1 warning');
    expect(JSON.parse(statusJson(view))).toMatchObject({
      firewall: { setting: office, machines: [{ faults: [] }, { id: 2, faults: faults.split(' ') }, { faults: [] }] },
    });
  });

  it('accepts rules for a machine that is no longer declared only while that has a server', async () => {
    const declared = clusterOn(threeMachines.slice(0, 2), { firewall: office });
    expect((await statusWith({ declared })).remarks).toEqual([]);
    const { remarks } = await statusWith({ declared, cluster: viewOn(three, 2) });
    expect(remarks).toEqual(Array(2).fill(expect.stringContaining('has other firewall rules')));
  });

  it('names a machine that it could not check, and does not wait for a silent one again', async () => {
    const unchecked = 'could not check the firewall of machine 2';
    const { remarks } = await statusWith({ second: 'sudo: a password is required\nstatus=1\n' });
    expect(remarks).toEqual([expect.stringMatching(`^${unchecked} .*a password is required`)]);
    const silent = await statusWith({ cluster: withSilentMachine(viewOn(three), 2) });
    expect(silent.asked).toEqual([1, 3]);
    expect(silent.remarks).toContainEqual(expect.stringContaining(unchecked));
  });

  it("blames a cut-off pooler on Docker's rules if those are gone, and only then", async () => {
    const second = shownFirewall(wanted, [inForce, watched, 'docker-rules=gone']);
    const { view, problems } = await statusWith({ second, hasBrokenPooler: true });
    const advice = `Docker's own rules are gone on machine 2, and ${provision} restarts Docker there`;
    expect(problems).toEqual([`pgraft-rw-2: it hangs; ${advice}`]);
    const unreached = [{ container: 'pgraft-primary', host: '192.0.2.1', ports: [5432] }];
    const page = statusPage({ ...view, poolers: view.poolers?.map((one) => ({ ...one, unreached })) });
    expect(page).toContain(`cannot lead clients to that server; ${advice}`);
    expect(page).not.toContain('ufw');
    expect((await statusWith({ hasBrokenPooler: true })).problems).toEqual([expect.stringContaining('ufw')]);
  });
});

describe('the status of another cluster on machines', () => {
  const sentence = 'Cluster pgraft has no setting firewall';

  it('says that the code has no firewall, and asks no machine', async () => {
    const { view, ...status } = await statusWith({ declared: clusterOn(threeMachines) });
    expect(status).toEqual({ problems: [], remarks: [], asked: [], statements: 3 });
    for (const text of [statusPage(view), shortStatus(view)]) expect(text).toContain(sentence);
  });

  it('trusts a team with a firewall of its own', async () => {
    const { view, ...status } = await statusWith({ declared: clusterOn(threeMachines, { firewall: 'own' }) });
    expect(status).toMatchObject({ remarks: [], asked: [] });
    expect(statusPage(view)).not.toMatch(/firewall/i);
  });

  it('does not take an unreadable declaration for one without a firewall', async () => {
    const { view, problems, remarks } = await statusWith({ declared: new Error('damaged') });
    expect(problems).toEqual([]);
    expect(remarks).toEqual([expect.stringContaining('could not check whether a firewall is declared: damaged')]);
    expect(statusPage(view)).not.toContain(sentence);
  });
});
