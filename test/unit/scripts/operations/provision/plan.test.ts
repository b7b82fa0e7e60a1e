import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { Machine } from '../../../../../cluster/hosts.js';
import { rulesText } from '../../../../../scripts/access/firewall-rules.js';
import { firewallFiles } from '../../../../../scripts/access/firewall.js';
import { chosenDisks } from '../../../../../scripts/operations/provision/disk-choice.js';
import { factsIn } from '../../../../../scripts/operations/provision/facts.js';
import { planMachine, titlesOf, type Wanted } from '../../../../../scripts/operations/provision/plan.js';

const machineOf = (id: number, state: Machine['state'] = 'active'): Machine => ({
  id,
  ssh: `deploy@10.0.0.${id}`,
  address: `10.0.0.${id}`,
  state,
});
const admission = { machines: ['10.0.0.1'], networks: ['10.0.1.0/24'], clientPorts: [5432], machinePorts: [7001] };
const wanted: Wanted = { prefix: 'shop', hasOwnFirewall: false, admission };

const bare = ['system debian Debian 13', 'user deploy', 'has systemd', 'has root', 'has clock', 'disk action=none'];
const ready = [
  ...bare,
  ...['docker', 'dockerd', 'group', 'access', 'containers'].map((name) => `has ${name}`),
  ...['docker.io', 'nftables', 'sudo', 'e2fsprogs'].map((name) => `package ${name} installed`),
  'unit docker.service active enabled',
  'unit nftables.service inactive masked',
  'unit pgraft-ports.service active enabled',
  ...firewallFiles.map(
    ({ source, target, mode }) =>
      `file ${target} ${createHash('sha256').update(readFileSync(source)).digest('hex')} ${mode} 0`,
  ),
];
const server = (cluster: string, status = 'running node=1 Up 1 hour (healthy)') =>
  `container ${cluster}-primary ${cluster} ${status}`;
const inForce = [
  'in-force=yes',
  ...rulesText(admission)
    .split('\n')
    .map((line) => `stored=${line}`),
].map((line) => `rules shop ${line}`);
const running = [...ready, server('shop'), ...inForce];
const rulesGone = 'rules shop docker-rules=gone';

/** Of two lines about one unit, package or file, the later one counts. */
function plan(
  lines: readonly string[],
  { device, ...changes }: Partial<Wanted> & { device?: string } = {},
  elsewhere: readonly string[] = [],
) {
  const seen = (id: number, own: readonly string[]) => ({
    machine: machineOf(id),
    facts: factsIn(own.join('\n')),
    device,
  });
  return planMachine(seen(1, lines), { ...wanted, ...changes }, [seen(1, lines), seen(2, [...ready, ...elsewhere])]);
}
const titles = (...args: Parameters<typeof plan>) => titlesOf(plan(...args)).join('\n');
const without = (lines: readonly string[], ...gone: readonly string[]) => lines.filter((line) => !gone.includes(line));

describe('the plan for a machine', () => {
  it('prepares a bare one, and leaves the firewall out if the team has its own', () => {
    expect(titles(bare)).toMatch(
      /^Install docker.io, ca-certificates, docker-cli, nftables, sudo\nAdd deploy .*\nMask .*\nInstall .*\nStart Docker.*$/,
    );
    expect(titles(bare, { hasOwnFirewall: true })).not.toMatch(/nftables|firewall/);
  });

  it('is empty for one that is ready', () => {
    expect(plan(running)).toMatchObject({
      steps: [],
      rules: undefined,
      inTurn: [],
      refusals: [],
      undone: [],
      warnings: [],
    });
  });

  it.each([
    ['another distribution', ['system fedora Fedora 42', ...bare], /Fedora 42.*needs Docker Engine/],
    ['no systemd', without(bare, 'has systemd'), /does not run systemd/],
    ['no sudo', without(bare, 'has root'), /deploy ALL=\(ALL\) NOPASSWD/],
  ])('leaves one with %s alone, and does not stop the others', (_, lines, text) => {
    expect(plan(lines)).toMatchObject({ steps: [], refusals: [], undone: [expect.stringMatching(text)] });
  });

  it.each([
    ['a snap', [...bare, 'has snap'], /snap remove docker/],
    ['a masked Docker', [...ready, 'unit docker.service inactive masked'], /systemctl unmask/],
    ['half an upgrade of Docker under a server', [...running, 'package docker.io unpacked'], /could restart Docker/],
  ])('refuses %s', (_, lines, text) => {
    expect(plan(lines).refusals).toEqual([expect.stringMatching(text)]);
  });

  it("adds only the missing client to Docker's own packages", () => {
    const lines = [...without(ready, 'has docker', 'package docker.io installed'), 'package docker-ce installed'];
    expect(titles(lines)).toBe('Install docker-ce-cli');
  });

  it("does not try Debian's Docker again once the user has installed Docker's own", () => {
    const lines = [...without(ready, 'package docker.io installed'), 'package docker-ce installed'];
    expect(titles([...lines, 'pending packages docker.io apparmor docker-cli'])).toBe('Install apparmor');
  });

  it.each([
    ['pending packages docker.io', 'Finish an interrupted installation'],
    ['pending firewall ', "Start the firewall's pgraft-ports.service"],
    ['file /usr/local/sbin/pgraft-ports older 755 0', "Update and start the firewall's pgraft-ports.service"],
    ['pending stopped-shop shop-primary', 'Start shop-primary, which provision has stopped'],
  ])('finishes "%s"', (line, title) => {
    expect(titles([...ready, line])).toBe(title);
  });

  it.each(['active disabled', 'inactive enabled', 'failed enabled'])(
    'leaves an nftables.service that is %s',
    (state) => {
      const { steps, warnings } = plan([...ready, `unit nftables.service ${state}`]);
      expect([steps, warnings]).toEqual([[], [expect.stringContaining('nftables.service is in use')]]);
    },
  );

  it('warns of the clock, and is not ready if the user does not reach Docker', () => {
    const { warnings, undone } = plan(without(ready, 'has clock', 'has access'));
    expect([...warnings, ...undone].join('\n')).toMatch(/^its clock.*\nDocker runs, but does not answer deploy/);
  });

  it('sets rules only where the cluster is, and only if networks are named', () => {
    expect(plan([...ready, server('shop')]).rules).toEqual(admission);
    expect(plan(ready).rules).toBeUndefined();
    expect(plan([...ready, server('shop')], { admission: { ...admission, networks: [] } }).rules).toBeUndefined();
  });
});

describe('a stop of Docker', () => {
  const move = (lines: readonly string[]) => [
    ...without(lines, 'disk action=none'),
    'disk action=move',
    'disk bytes=9',
    'disk used=1',
  ];

  it('waits for its turn only under a running server', () => {
    expect(plan([...running, rulesGone])).toMatchObject({ steps: [], inTurn: [{ stopsDocker: true }] });
    const stopped = [
      ...ready,
      server('shop', 'exited node=1 Exited'),
      'container shop-rw-1 shop running node= Up',
      ...inForce,
    ];
    expect(plan([...stopped, rulesGone])).toMatchObject({ steps: [{ stopsDocker: true }], inTurn: [] });
  });

  it('happens once for a disk and lost rules', () => {
    expect(titles(move([...running, rulesGone]), { device: '/dev/sdb' })).toMatch(/^Format [^\n]*$/);
  });

  it("under only another cluster's server is refused for a disk, and otherwise left undone", () => {
    const lines = [...ready, server('crm'), rulesGone];
    expect(plan(move(lines), { device: '/dev/sdb' }).refusals).toEqual([
      expect.stringContaining('of cluster crm runs there'),
    ]);
    expect(plan(lines)).toMatchObject({ steps: [], inTurn: [], refusals: [], undone: [expect.any(String)] });
  });

  it('needs all servers of a second cluster to be healthy', () => {
    const lines = [...running, server('crm'), rulesGone];
    expect(plan(lines, {}, [server('crm')]).inTurn).toHaveLength(1);
    expect(plan(lines, {}, [server('crm', 'running node=2 Up (unhealthy)')]).inTurn).toEqual([]);
  });

  it('that a second cluster forbids does not leave the server of an interrupted run stopped', () => {
    const lines = [...ready, server('crm'), rulesGone, 'pending stopped-shop shop-primary'];
    expect(titles(lines, {}, [server('crm', 'exited node=2 Exited')])).toMatch(/^Start shop-primary[^\n]*$/);
  });
});

describe('--disk', () => {
  const machines = [machineOf(1, 'lost'), machineOf(2), machineOf(3), machineOf(4, 'leaving')];

  it('is for the active machines, and an id overrides it', () => {
    expect(Object.fromEntries(chosenDisks(['3=/dev/vdb', '/dev/sdb'], machines))).toEqual({
      2: '/dev/sdb',
      3: '/dev/vdb',
    });
    expect(Object.fromEntries(chosenDisks(['3=/dev/vdb'], machines))).toEqual({ 3: '/dev/vdb' });
  });

  it.each([
    [['sdb'], 'write a device'],
    [['/dev/sd b'], 'write a device'],
    [['/dev/../etc'], 'write a device'],
    [['7=/dev/sdb'], 'has no machine 7'],
    [['1=/dev/sdb'], 'is marked lost'],
    [['/dev/sdb', '/dev/sdc'], 'gets one disk'],
  ])('refuses %j', (values, text) => {
    expect(() => chosenDisks(values, machines)).toThrow(text);
  });
});
