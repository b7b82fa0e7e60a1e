/** The poolers' commands run in a real shell here, against listeners on the loopback. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Docker } from '../../../../scripts/access/docker.js';
import { openEngines } from '../../../../scripts/access/engines.js';
import { readCluster } from '../../../../scripts/access/read.js';
import type { ClusterView } from '../../../../scripts/access/view.js';
import { problemsOf } from '../../../../scripts/status/health.js';
import { confirmUnreached, findUnreached } from '../../../../scripts/status/pooler-reach.js';
import { remarksOf } from '../../../../scripts/status/remarks.js';
import { brokenCompanions, readExporter, readPoolers } from '../../../../scripts/status/sidecars.js';
import { three, viewOn } from '../fake-machines.js';
import { container, failed, fakeDocker, ok, withNode } from '../fakes.js';

vi.mock('../../../../scripts/access/read.js', { spy: true });

const host = '127.0.0.1';
const healthy = viewOn(three);
const down = withNode(healthy, 2, { postgres: { accepting: false, problem: 'it starts' } });

/** @param isOpen otherwise nothing listens on it any more */
async function port(isOpen: boolean): Promise<number> {
  const server = createServer((socket) => socket.destroy());
  await once(server.listen(0, host), 'listening');
  const { port: number } = server.address() as AddressInfo;
  if (isOpen) onTestFinished(() => void server.close());
  else await once(server.close(), 'close');
  return number;
}

interface Case {
  /** Whether the two ports of server 2 accept connections. */
  readonly open: readonly [boolean, boolean];
  /** What the status reads before and after the second try. */
  readonly views?: readonly [ClusterView, ClusterView];
  /** The answer to the command with this number, in place of the real one. */
  readonly answers?: Readonly<Record<number, ReturnType<typeof ok>>>;
}

async function statusWith({ open, views: [before, after] = [healthy, healthy], answers = {} }: Case) {
  const [free, postgres, healthPort] = [await port(true), await port(open[0]), await port(open[1])];
  const containers = [
    container(1, { machine: 1, postgres: { host, port: free }, healthPort: free }),
    container(2, { machine: 2, postgres: { host, port: postgres }, healthPort }),
  ];
  let commands = 0;
  // A pooler that holds its clients is not logged in to.
  const state = String.raw`printf 'target=somewhere\nheld=yes\n'`;
  const docker: Docker = {
    ...fakeDocker(containers, () => ok()),
    async exec(_, [program = '', ...words]) {
      const own = words.map((word) => word.replace(/pgraft-pooler state && cat \S+pgpass && bash -c '[^']+'/, state));
      return answers[(commands += 1)] ?? ok((await promisify(execFile)(program, own)).stdout);
    },
  };
  const sources = { prefix: 'pgraft', docker, sql: undefined };
  const pooler = { container: 'pgraft-rw-2', leads: 'primary', status: 'running', connections: 20 } as const;
  const read = await readPoolers(docker, { poolers: [{ ...pooler, postgres: undefined }], containers }, 1_000);
  vi.mocked(readCluster).mockResolvedValue(after);
  const view = { ...healthy, poolers: await confirmUnreached(sources, before, read ?? []) };
  return { view, problems: [...problemsOf(view), ...remarksOf(view)], commands, postgres, healthPort, sources };
}

describe('a pooler of hosts', () => {
  it('costs the status one command if it reaches every server', async () => {
    expect(await statusWith({ open: [true, true] })).toMatchObject({ problems: [], commands: 1 });
  });

  it.each([
    [false, true],
    [true, false],
    [false, false],
  ])('is named with the server and the ports that it does not reach (open: %s, %s)', async (...open) => {
    const { view, problems, postgres, healthPort } = await statusWith({ open });
    const ports = [postgres, healthPort].filter((_, index) => open[index] === false).join(' and ');
    expect(problems).toEqual([
      expect.stringMatching(
        `^pgraft-rw-2: it does not reach pgraft-replica1 at ${host}, port ${ports}, .*input rules .* ufw on machine 2 admit its own containers`,
      ),
    ]);
    expect(problemsOf(view)).toEqual([]);
    expect(brokenCompanions(view)).toEqual([]);
  });

  it('is not blamed for a first try that was too slow', async () => {
    const answers = { 1: ok('target=somewhere\nheld=yes\n') };
    expect(await statusWith({ open: [true, true], answers })).toMatchObject({ problems: [], commands: 2 });
  });

  it('is not blamed for a server that starts, or that stops meanwhile', async () => {
    const open = [false, false] as const;
    expect(await statusWith({ open, views: [down, healthy] })).toMatchObject({ problems: [], commands: 1 });
    expect(await statusWith({ open, views: [healthy, down] })).toMatchObject({ problems: [], commands: 2 });
  });

  it('is not called healthy if the second try cannot be made', async () => {
    const { problems } = await statusWith({ open: [false, true], answers: { 2: failed('no answer') } });
    expect(problems).toEqual(['pgraft-rw-2: could not check whether it reaches the servers: no answer']);
  });

  it('is judged by a deploy as by the status', async () => {
    const { sources, problems } = await statusWith({ open: [false, true] });
    expect(await findUnreached(sources, ['pgraft-rw-2'])).toEqual([{ pooler: 'pgraft-rw-2', problem: problems[0] }]);
  });

  it("tells why its machine's exporter has no metrics, which no new configuration would repair", async () => {
    const { view } = await statusWith({ open: [false, false] });
    const exporter = { container: 'pgraft-exporter-2', status: 'running', machine: 2, host, port: await port(false) };
    const { problem } = (await readExporter(openEngines(), { exporter }, view)) ?? {};
    expect(problem).toMatch(/^Prometheus gets no metrics: [^;]*; check that the input rules .* ufw on machine 2/);
  });
});
