/** An empty cluster on machines must say who closes its ports. Every other deploy is only warned. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { admissionOf } from '../../../../../cluster/firewall.js';
import type { HookCluster } from '../../../../../cluster/hook-input.js';
import type { Marker } from '../../../../../cluster/marker.js';
import { restoreRequest } from '../../../../../cluster/settings/restore.js';
import { openDocker, type Docker } from '../../../../../scripts/access/docker.js';
import { rules } from '../../../../../scripts/operations/checks/rules.js';
import { walkRules, walkWithoutDocker } from '../../../../../scripts/operations/checks/walk-rules.js';
import { changeRecord } from '../../../../../scripts/state/deploy-record.js';
import { shownFirewall } from '../../fake-firewall.js';
import { clusterOn, dockerOver, machinesIn, prefix, three, threeMachines } from '../../fake-machines.js';
import { idleEngines } from '../../fakes.js';
import { pendingDeploy } from './pending.js';

const own = rules.filter(({ name }) => name === 'firewall');
const firewall = ['10.0.1.0/24'];
const [silent, closed] = [clusterOn(threeMachines), clusterOn(threeMachines, { firewall })];
const formed = { id: 'ours', mayBeginEmpty: false, objects: [] };
const nothing = { refusals: [], unanswered: [], unchecked: [], warnings: [], remarks: [] };

/** What a machine answers when it is asked for its firewall. */
const answers = {
  running: 'watched=yes\nstatus=0\n',
  stopped: 'watched=no\nstatus=0\n',
  absent: 'absent\n',
  withRules: shownFirewall(admissionOf(closed)),
  unreadable: 'sudo: a password is required\nstatus=1\n',
};

interface Found {
  readonly volumes?: string[];
  readonly marker?: Marker;
  /** What machine 3 prints for `ip route get`. */
  readonly routes?: string;
  /** The firewall of the machines 1 and 2. */
  readonly others?: keyof typeof answers;
}

/** @param third the firewall of machine 3 */
async function findingsOf(cluster: HookCluster, third: keyof typeof answers, found: Found = {}) {
  const { volumes = [], marker, routes = '', others = 'running' } = found;
  const observed: Docker = {
    ...openDocker(idleEngines),
    objects: async () => Promise.resolve({ containers: [], volumes, networks: [] }),
  };
  const deploy = await pendingDeploy({ cluster, docker: observed, marker: async () => Promise.resolve(marker) });
  const docker = dockerOver(cluster.machines ?? [], ({ id }, command) => {
    if (command.includes('ip route get')) return id === 3 ? routes : '';
    return command.startsWith('sh ') ? answers[id === 3 ? third : others] : '';
  });
  return walkRules(own, { ...deploy, docker });
}

const only = (kind: keyof typeof nothing, text: RegExp) => ({ ...nothing, [kind]: [expect.stringMatching(text)] });

beforeEach(() => {
  const home = mkdtempSync(join(tmpdir(), 'pgraft-firewall-check-'));
  vi.stubEnv('PGRAFT_HOME', home);
  return () => {
    vi.unstubAllEnvs();
    rmSync(home, { recursive: true });
  };
});

describe('a deploy that creates empty data on machines', () => {
  it('is refused if it does not mention firewall, with the answers in the form of its settings', async () => {
    expect(await findingsOf(silent, 'running')).toMatchObject(only('refusals', /not mention.*PGRAFT_FIREWALL=own/));
    expect(await findingsOf({ ...silent, ownStack: true }, 'running')).toMatchObject(
      only('refusals', /set firewall: 'own'\. .*recover.*set restoreFrom/),
    );
  });

  it.each([
    ['absent', /machine 3 .* is not installed.*provision/],
    ['stopped', /machine 3 .* is not running.*provision/],
  ] as const)('is refused if it names networks, and a firewall is %s', async (third, text) => {
    expect(await findingsOf(closed, third)).toMatchObject(only('refusals', text));
  });

  it('is refused also when beginEmpty replaces a lost cluster', async () => {
    const marker = { ...formed, mayBeginEmpty: true };
    expect(await findingsOf(closed, 'absent', { marker })).toMatchObject(only('refusals', /not installed/));
  });

  it('stops at a firewall that cannot be read', async () => {
    expect(await findingsOf(closed, 'unreadable')).toMatchObject(only('unanswered', /machine 3 .*password/));
  });

  it('goes ahead with the firewall on every machine, with one of its own, and without hosts', async () => {
    expect(await findingsOf(closed, 'running')).toMatchObject(nothing);
    expect(await findingsOf({ ...silent, firewall: 'own' }, 'absent')).toMatchObject(nothing);
    expect(await findingsOf({ ...silent, machines: undefined }, 'absent')).toMatchObject(nothing);
  });
});

describe('a deploy is only warned', () => {
  it.each<[string, Partial<HookCluster>, Found]>([
    ['as a standby cluster', { standbyOf: { cluster: 'east' } }, {}],
    ['with restoreFrom', { restoreFrom: restoreRequest.parse({}) }, { marker: { ...formed, mayBeginEmpty: true } }],
    ['once its cluster has formed', {}, { marker: formed }],
    ['with a volume that no state knows, as a copy or before adopt', {}, { volumes: [`${prefix}-replica1-data`] }],
  ])('%s', async (_, declared, found) => {
    const [unset, named] = [silent, closed].map((one) => ({ ...one, ...declared })) as [HookCluster, HookCluster];
    expect(await findingsOf(unset, 'absent', found)).toMatchObject(only('remarks', /closes none of its ports/));
    expect(await findingsOf(named, 'absent', found)).toMatchObject(only('warnings', /machine 3 .*provision/));
    expect(await findingsOf(named, 'unreadable', found)).toMatchObject({
      ...only('unchecked', /^Whether machine 3 .* has the firewall/),
      lacksRule: true,
    });
  });

  it('during the command restore', async () => {
    changeRecord(prefix, { restore: restoreRequest.parse({}) });
    expect(await findingsOf(closed, 'absent')).toMatchObject(only('warnings', /not installed/));
  });

  it.each(['leaving', 'lost'] as const)('and not of a machine that is %s', async (state) => {
    const cluster = clusterOn(machinesIn({ ...three, 3: state }), { firewall });
    expect(await findingsOf(cluster, 'absent', { marker: formed })).toMatchObject(nothing);
  });
});

describe('a machine that connects from another address than its own', () => {
  const from = (source: string) => ({
    marker: formed,
    routes: `192.0.2.1 dev eth0 src ${source} uid 0 \n    cache \nlocal 192.0.2.3 dev lo src 127.0.0.1 uid 0 \n`,
  });

  it('keeps a deploy from setting the first rules, which would cut it off', async () => {
    expect(await findingsOf(closed, 'running', from('192.0.2.3'))).toMatchObject(nothing);
    expect(await findingsOf(closed, 'running', from('192.0.2.77'))).toMatchObject(
      only('refusals', /^machine 3 .* from 192.0.2.77, .* only its address 192.0.2.3/),
    );
  });

  it.each(['absent', 'withRules'] as const)('stops no deploy if each firewall is %s', async (others) => {
    expect((await findingsOf(closed, others, { ...from('192.0.2.77'), others })).refusals).toEqual([]);
  });
});

it('a review that cannot ask the machines says that it has not checked their firewall', async () => {
  expect(await walkWithoutDocker(own, closed, 'that takes Docker')).toMatchObject({
    ...only('unchecked', /the machines' firewall: that takes Docker/),
    lacksRule: true,
  });
});
