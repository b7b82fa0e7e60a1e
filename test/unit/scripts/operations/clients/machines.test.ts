/** Poolers and exporters on every machine. */
import { describe, expect, it, vi } from 'vitest';
import { UnreachableError } from '../../../../../scripts/access/docker-errors.js';
import type { Pooler } from '../../../../../scripts/access/docker.js';
import type { Live } from '../../../../../scripts/access/open.js';
import { configureExporter, configurePoolers } from '../../../../../scripts/operations/clients/companions.js';
import { spareStandby, withClientsHeld } from '../../../../../scripts/operations/clients/hold-clients.js';
import { findUnreached } from '../../../../../scripts/status/pooler-reach.js';
import { fakeLive } from '../../fake-cluster.js';
import { declaredOn, three } from '../../fake-machines.js';
import { failed, healthyView, ok, silentReport } from '../../fakes.js';

vi.mock('../../../../../scripts/status/pooler-reach.js', { spy: true });

const poolers = [1, 2, 3].flatMap((machine) =>
  (['primary', 'standby'] as const).map((leads): Pooler => {
    const container = `pgraft-${leads === 'primary' ? 'rw' : 'ro'}-${machine}`;
    return { container, machine, leads, status: 'running', postgres: undefined, connections: 20 };
  }),
);

/** @param answer what a companion prints, or its error with its program's name in front; it may throw */
function clusterWith(answer: (container: string, command: string) => string) {
  const { opened } = fakeLive(3, (text) => (/from pg_stat_activity|create schema/.test(text) ? [] : undefined));
  const done: string[] = [];
  const configured = new Map<string, string[]>();
  const peers = new Map<string, string | undefined>();
  const watched = new Map<string, string | undefined>();
  const live: Live = {
    ...opened,
    docker: {
      ...opened.docker,
      objects: async (prefix) => ({ ...(await opened.docker.objects(prefix)), poolers }),
      exec: async (container, words, options) => {
        const [program, command = '', ...args] = words;
        if (program === 'pgraft-node') return opened.docker.exec(container, words, options);
        const output = answer(container, command);
        done.push([container, command, ...args].join(' '));
        if (command === 'configure') configured.set(container, (options.input ?? '').trimEnd().split('\n'));
        if (command === 'peers') peers.set(container, options.input);
        if (command === 'poolers') watched.set(container, options.input);
        return output.startsWith('pgraft-pooler: ') ? failed(output) : ok(output);
      },
    },
  };
  return { live, done, configured, peers, watched };
}

describe('the companions of hosts', () => {
  const cluster = declaredOn(
    { ...three, 3: 'leaving' },
    { postgresPort: 6000, pooler: { connections: 20 }, exporter: {} },
  );

  it('are poolers that know every server by address, and share one password', async () => {
    const { live, configured } = clusterWith(() => 'held=no\n');
    await configurePoolers(cluster, live, silentReport(), { further: ['192.0.2.1', '192.0.2.3'] });
    expect([...configured.keys()]).toEqual(['pgraft-rw-1', 'pgraft-ro-1', 'pgraft-rw-2', 'pgraft-ro-2']);
    expect(new Set([...configured.values()].map(String)).size).toBe(1);
    expect(configured.get('pgraft-ro-2')?.slice(1)).toEqual([
      ...['postgres_port=6000', 'health_port=8008'],
      ...['server=192.0.2.1', 'server=192.0.2.2', 'server=192.0.2.3'],
    ]);
  });

  it('are poolers that get a warning in place of their step if they do not reach a server', async () => {
    const { live } = clusterWith(() => 'held=no\n');
    vi.mocked(findUnreached).mockResolvedValueOnce([{ pooler: 'pgraft-rw-2', problem: 'it is blocked' }]);
    const lines: string[] = [];
    const report = silentReport();
    await configurePoolers(cluster, live, {
      note: (line) => void lines.push(line),
      step: async (title, work) => report.step(title, work).finally(() => lines.push(title)),
    });
    expect(lines).toContain('warning: it is blocked');
    expect(lines.flatMap((line) => /^(\S+) routes/.exec(line)?.[1] ?? [])).toEqual([
      'pgraft-rw-1',
      'pgraft-ro-1',
      'pgraft-ro-2',
    ]);
  });

  it('are poolers that know the same pool of the other machines before they serve', async () => {
    const { live, done, peers } = clusterWith(() => 'held=no\n');
    await configurePoolers(cluster, live, silentReport());
    expect(Object.fromEntries(peers)).toEqual({
      'pgraft-rw-1': 'self=1\npeer=2 192.0.2.2 7000\n',
      'pgraft-ro-1': 'self=1\npeer=2 192.0.2.2 7001\n',
      'pgraft-rw-2': 'self=2\npeer=1 192.0.2.1 7000\n',
      'pgraft-ro-2': 'self=2\npeer=1 192.0.2.1 7001\n',
    });
    expect(done.indexOf('pgraft-ro-2 peers')).toBeLessThan(done.indexOf('pgraft-ro-2 configure'));
  });

  it('may be poolers that are too old to have peers, but none that fails to store them', async () => {
    const refusing = (error: string) =>
      clusterWith((_, command) => (command === 'peers' ? `pgraft-pooler: ${error}` : 'held=no\n'));
    const older = refusing("unknown command 'peers'");
    await configurePoolers(cluster, older.live, silentReport());
    expect(older.configured.size).toBe(4);
    await expect(configurePoolers(cluster, refusing('no space left').live, silentReport())).rejects.toThrow(
      /^pgraft-rw-1: .*no space left/,
    );
  });

  it("are exporters that each know their machine's server", async () => {
    const { live, configured } = clusterWith(() => 'server=1\n');
    await configureExporter(cluster, live, silentReport());
    expect([...configured].map(([container, lines]) => [container, ...lines.slice(1)])).toEqual([
      ['pgraft-exporter-1', 'postgres_port=6000', 'server=192.0.2.1'],
      ['pgraft-exporter-2', 'postgres_port=6000', 'server=192.0.2.2'],
    ]);
  });

  it("are exporters that each report on their machine's poolers", async () => {
    const { live, watched } = clusterWith(() => 'server=1\n');
    await configureExporter(cluster, live, silentReport());
    expect([...watched]).toEqual([
      ['pgraft-exporter-1', 'pgraft-rw-1\npgraft-ro-1\n'],
      ['pgraft-exporter-2', 'pgraft-rw-2\npgraft-ro-2\n'],
    ]);
  });
});

describe('a planned change', () => {
  const [first] = healthyView(3).nodes;
  if (first === undefined) throw new Error('no node');
  const primary = { ...first, endpoint: { host: '192.0.2.1', port: 5432 } };
  const options = { primary, objects: { containers: [], volumes: [], networks: [], poolers }, report: silentReport() };
  const without = (done: readonly string[], word: string) => done.filter((line) => !line.includes(word));

  it('holds the clients on every machine that answers', async () => {
    const { live, done } = clusterWith((container) => {
      if (container.endsWith('-3')) throw new UnreachableError('machine 3 does not answer');
      return 'drained\n';
    });
    await withClientsHeld(live, options, async () => Promise.resolve(done.push('change')));
    expect(done).toContain('pgraft-rw-2 backends 192.0.2.1');
    expect(without(done, 'backends')).toEqual([
      ...['pgraft-rw-1 hold 15', 'pgraft-rw-2 hold 15', 'change'],
      ...['pgraft-rw-1 release', 'pgraft-rw-2 release'],
    ]);
  });

  it('is not made while the pooler of one machine is busy, and releases all', async () => {
    const { live, done } = clusterWith((container, command) =>
      container === 'pgraft-rw-2' && command === 'hold' ? 'busy\n' : 'drained\n',
    );
    const change = withClientsHeld(live, options, async () => Promise.resolve(done.push('change')));
    await expect(change).rejects.toThrow('the poolers could not pause all their clients');
    expect(done).not.toContain('change');
    expect(done.slice(-3)).toEqual(['pgraft-rw-1 release', 'pgraft-rw-2 release', 'pgraft-rw-3 release']);
  });

  it('spares a standby on every machine, by its address', async () => {
    const { live, done } = clusterWith(() => '\n');
    await spareStandby(live, primary);
    expect(without(done, 'backends')).toEqual([1, 2, 3].map((id) => `pgraft-ro-${id} spare 192.0.2.1 120`));
  });
});
