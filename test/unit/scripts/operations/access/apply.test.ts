/** The order in which access rules reach servers and poolers, and what happens when one does not answer. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { noRules, type AccessPolicy } from '../../../../../cluster/access.js';
import { volumeName } from '../../../../../cluster/topology.js';
import type { Docker } from '../../../../../scripts/access/docker.js';
import { changeAccess, refreshAccess } from '../../../../../scripts/operations/access/apply.js';
import { dockerOver, prefix, threeMachines } from '../../fake-machines.js';
import { fakeEngine } from '../../fakes.js';
import { inspectedPooler } from './inspected-pooler.js';

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'pgraft-access-'));
  vi.stubEnv('PGRAFT_HOME', home);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(home, { recursive: true });
});

const from = (...allowFrom: string[]): AccessPolicy => ({ allowFrom, roles: [] });

function scene() {
  const state = { subnet: '172.30.7.0/24', stopped: [] as string[], closed: [] as string[] };
  const stored = new Map<string, string>();
  const sent: string[] = [];
  const exec: Docker['exec'] = async (container, command, { input = '' }) => {
    const name = container.replace('db-', '');
    if (state.stopped.includes(name))
      return Promise.resolve({ ok: false, stdout: '', problem: 'it is not running', failure: 'stopped' });
    const held = `${state.closed.includes(name) ? 'closed\n' : ''}${stored.get(name) ?? ''}`;
    if (command.at(-1) === 'show') return { ok: true, stdout: held, problem: '' };
    stored.set(name, input);
    sent.push([name, ...(input.match(/(?<=^from=).*/gm) ?? [])].join(' '));
    return { ok: true, stdout: '', problem: '' };
  };
  const containers = ['primary', 'replica1'].map((name, index) => ({ container: `db-${name}`, node: index + 1 }));
  const engine = fakeEngine(([, verb]) => (verb === 'ls' ? 'db-network' : JSON.stringify([{ Subnet: state.subnet }])));
  const objects = async () => Promise.resolve({ containers, poolers: [{ container: 'db-rw' }], volumes: [] });
  const cluster = { prefix: 'db', docker: { exec, objects, engines: [engine] } as unknown as Docker };
  const change = async (policy: AccessPolicy, mayBeReplaced = false) => {
    sent.length = 0;
    await changeAccess(cluster, () => policy, { mayBeReplaced });
    return sent;
  };
  const refresh = async () => {
    sent.length = 0;
    await refreshAccess(cluster);
    return sent;
  };
  return { state, stored, sent, change, refresh };
}

describe('a change of the access rules', () => {
  it('sends nothing to a cluster that has never had one, even with a server down', async () => {
    const { state, change, refresh } = scene();
    state.stopped = ['replica1'];
    expect(await change(noRules)).toEqual([]);
    expect(await refresh()).toEqual([]);
  });

  it('narrows the poolers before the servers, and widens them after', async () => {
    const { change } = scene();
    await change(from('10.0.0.0/24', '10.0.2.0/24'));
    const order = ['rw 10.0.2.0/24', 'primary', 'replica1', 'rw 10.0.2.0/24 10.0.4.0/24'];
    expect(await change(from('10.0.2.0/24', '10.0.4.0/24'))).toEqual(order);
  });

  it('fails while a server is down, and reaches the others unless the poolers would have to narrow', async () => {
    const { state, sent, change } = scene();
    await change(from('10.0.0.0/24'));
    state.stopped = ['replica1'];
    await expect(change(from('10.0.0.0/8'))).rejects.toThrow('db-replica1: it is not running');
    expect(sent).toEqual(['primary']);
    await expect(change(from('10.0.0.0/8'))).rejects.toThrow('db-replica1: it is not running');
    expect(sent).toEqual(['primary']);
    await expect(change(from('10.0.0.1/32'))).rejects.toThrow('db-replica1: it is not running');
    expect(sent).toEqual([]);
  });

  it('fails while a pooler is down, and reaches the servers unless the poolers would have to narrow', async () => {
    const { state, sent, change } = scene();
    await change({ ...from('10.0.0.0/24'), clientAuthority: 'former' });
    state.stopped = ['rw'];
    await expect(change({ ...from('10.0.0.0/24'), clientAuthority: 'next' })).rejects.toThrow(
      'db-rw: it is not running',
    );
    expect(sent).toEqual(['primary', 'replica1']);
    await expect(change(from('10.0.0.1/32'))).rejects.toThrow('db-rw: it is not running');
    expect(sent).toEqual([]);
  });

  it('fails while a machine is down, and reaches the servers of the others', async () => {
    const reached: number[] = [];
    const docker = dockerOver(threeMachines, ({ id }, command) => {
      if (id === 3) return undefined;
      if (command.endsWith('access set')) reached.push(id);
      if (command.startsWith('volume ls')) return `${volumeName(prefix, id)}\n`;
      if (command.startsWith('ps ')) return 'pooler\tid\n';
      return command.includes('inspect') ? JSON.stringify([inspectedPooler({})]) : '';
    });
    const change = changeAccess({ prefix, docker }, () => ({ roles: [], clientAuthority: 'next' }));
    await expect(change).rejects.toThrow('does not answer');
    expect(reached.sort()).toEqual([1, 2]);
  });

  it('passes over a stopped pooler only while the deploy may be replacing it', async () => {
    const { state, change } = scene();
    state.stopped = ['rw'];
    expect(await change(from('10.0.0.0/8'), true)).toEqual(['primary', 'replica1']);
    await expect(change(from('10.0.0.0/8'))).rejects.toThrow('db-rw: it is not running');
  });
});

describe('a pooler that is configured', () => {
  it('gets the rules while a server is down, unless the servers must learn of another network', async () => {
    const { state, stored, change, refresh } = scene();
    await change({ roles: [{ name: 'web', allowFrom: ['172.16.0.0/12'] }] });
    state.stopped = ['replica1'];
    expect(await refresh()).toEqual(['rw 0.0.0.0/0 ::/0']);
    const before = stored.get('primary');
    state.subnet = '172.30.8.0/24';
    await expect(refresh()).rejects.toThrow('db-replica1');
    expect(stored.get('primary')).not.toBe(before);
  });

  it('opens no server that waits for the declared rules', async () => {
    const { state, change, refresh } = scene();
    await change(from('10.0.0.0/8'));
    state.subnet = '172.30.8.0/24';
    state.closed = ['primary'];
    expect(await refresh()).toEqual(['rw 10.0.0.0/8', 'replica1']);
  });
});
