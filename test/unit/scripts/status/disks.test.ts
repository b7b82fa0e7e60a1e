/** Machine 2 is a real shell, in which functions stand for its files and programs. */
import { execFileSync } from 'node:child_process';
import { describe, expect, it, vi } from 'vitest';
import type { Live } from '../../../../scripts/access/open.js';
import { readCluster, readExistingCluster } from '../../../../scripts/access/read.js';
import type { ClusterView } from '../../../../scripts/access/view.js';
import { expectAnswering } from '../../../../scripts/operations/checks/expect-machines.js';
import { admit } from '../../../../scripts/operations/entry/enter.js';
import { checkMachines } from '../../../../scripts/operations/machines/preflight.js';
import { reinit } from '../../../../scripts/operations/members/reinit.js';
import { survey } from '../../../../scripts/operations/recovery/survey.js';
import { silenceSentences } from '../../../../scripts/plan/machines.js';
import { withDisksOfSilent } from '../../../../scripts/status/disks.js';
import { problemsOf } from '../../../../scripts/status/health.js';
import { readStatus } from '../../../../scripts/status/read-status.js';
import { remarksOf } from '../../../../scripts/status/remarks.js';
import { statusPage } from '../../../../scripts/status/status-page.js';
import { clusterOn, dockerOver, prefix, three, threeMachines, viewOn, withSilentMachine } from '../fake-machines.js';
import { silentReport, withNode } from '../fakes.js';

vi.mock('../../../../scripts/access/read.js', { spy: true });

const data = '/var/lib/docker';
const line = (point: string) => `UUID=1  ${point}\text4 nofail 0 2`;

interface Setup {
  readonly mounted?: string;
  readonly fstab?: string;
  readonly unit?: string;
  /** As `systemctl show` prints it; null if that fails. */
  readonly requires?: string | null;
  readonly directory?: string;
  readonly isDockerDown?: boolean;
  readonly hasSystemd?: boolean;
  readonly hasServer?: boolean;
}

function dockerWith(setup: Setup, machines = threeMachines) {
  const { mounted = '/run', fstab = '', unit = '', requires = '', directory = data } = setup;
  const { isDockerDown = false, hasSystemd = true, hasServer = false } = setup;
  const programs = `
    test() { ${hasSystemd}; }
    systemctl() { ${requires !== null} && printf '%s\\n' 'Requires=docker.socket ${requires}' BindsTo= LoadState=loaded; }
    timeout() { ${!isDockerDown} && echo ${directory}; }
    cat() {
      case $1 in
        /proc/self/mounts) printf '/dev/sd %s ext4 rw 0 0\\n' / ${mounted} ;;
        /etc/fstab) printf '%s\\n' '${line('/')}' '#${line(data)}' '/swap none swap' '${fstab}' ;;
        *) echo '${unit}' ;;
      esac
    }`;
  return dockerOver(machines, ({ id }, command) => {
    if (command.includes('/proc/self/mounts'))
      return id === 2 ? execFileSync('sh', { input: `${programs}\n${command.slice(3)}`, encoding: 'utf8' }) : '';
    if (id === 2 && isDockerDown) return undefined;
    if (command.includes('boot_id')) return `boot=${id}\nengine=${id}\n`;
    const info = { ID: `${id}`, OSType: 'linux', OperatingSystem: 'Debian', Architecture: 'x86_64' };
    if (command.includes('{{json .}}')) return JSON.stringify({ ...info, DockerRootDir: directory });
    const name = `${prefix}-replica1${command.startsWith('volume ls') ? '-data' : ''}`;
    const isListed = id === 2 && hasServer && /^(volume ls|ps) /.test(command);
    return isListed ? `${name}\t${name}\t${prefix}\n` : '';
  });
}

const checked = async (setup: Setup) =>
  checkMachines(clusterOn(threeMachines), dockerWith(setup), async () => Promise.resolve({ kind: 'refused' }));

const heldBack: Setup = { unit: `Where=${data}`, requires: 'var-lib-docker.mount', isDockerDown: true };
const startedWithout: Setup = { fstab: line(`${data}/`) };
const missing = /machine 2 \S+ has no disk mounted at \/var\/lib\/docker, so Docker/;

describe('a deploy', () => {
  it.each<[string, Setup]>([
    ['the root disk', {}],
    ['a mount of /var', { mounted: '/var' }],
    ['a mount with a similar name', { mounted: '/var/lib/dock', fstab: line('/var/lib/docker2') }],
    ['a mount that Docker waits for', { mounted: data, fstab: line(data), requires: '-.mount var-lib-docker.mount' }],
    [
      'such a mount with a dash in its name',
      { mounted: '/mnt/my-disk', directory: '/mnt/my-disk/docker', requires: String.raw`"mnt-my\\x2ddisk.mount"` },
    ],
    ['a swap device', { fstab: '/dev/vg/data none swap sw 0 0', directory: '/data/docker' }],
    ['a machine without systemd', { mounted: data, hasSystemd: false }],
  ])('says nothing about %s', async (_, setup) => {
    expect(await checked(setup)).toEqual({ refusals: [], unanswered: [], unchecked: [] });
  });

  it.each<[Setup, RegExp]>([
    [{ mounted: data }, /^machine 2 .* would also start without that mount.*provision.* --disk 2=<device>" /],
    [{ mounted: '/data', directory: '/data/docker' }, /RequiresMountsFor=\/data /],
    [{ mounted: `${data}/volumes` }, /RequiresMountsFor=\/var\/lib\/docker\/volumes /],
    [{ mounted: data, requires: null }, /could not be checked/],
    [{ ...startedWithout, hasServer: true }, missing],
  ])('warns of %j', async (setup, warning) => {
    expect(await checked(setup)).toMatchObject({ refusals: [], remarks: [expect.stringMatching(warning)] });
  });

  it.each([heldBack, startedWithout])('refuses a machine without its disk: %j', async (setup) => {
    expect((await checked(setup)).refusals).toEqual([expect.stringMatching(missing)]);
  });
});

const healthy = viewOn(three);
const withoutServer = withNode(healthy, 2, {
  docker: { status: 'missing', health: undefined, since: undefined, onNetwork: false },
  postgres: { accepting: false, problem: 'the container is missing' },
  raft: { available: false, problem: 'the container is missing' },
});

describe('the status', () => {
  async function statusWith(setup: Setup, cluster: ClusterView | undefined) {
    vi.mocked(readCluster).mockResolvedValue(cluster);
    const view = await readStatus({ prefix, docker: dockerWith(setup), sql: undefined } as Live);
    if (view === undefined) throw new Error('no cluster');
    return { problems: problemsOf(view), remarks: remarksOf(view), page: statusPage(view) };
  }

  it.each<[Setup, ClusterView, RegExp]>([
    [heldBack, withSilentMachine(healthy, 2), /mounted at \/var\/lib\/docker, so Docker does not start/],
    [
      startedWithout,
      withoutServer,
      /mounted at \/var\/lib\/docker, so Docker writes to the underlying file system instead/,
    ],
    [
      { fstab: line('/data'), requires: 'data.mount', isDockerDown: true },
      withSilentMachine(healthy, 2),
      /mounted at \/data, so Docker does not start/,
    ],
    [{ fstab: line('/data'), directory: '/data/docker' }, withoutServer, /mounted at \/data, so Docker writes/],
  ])('names the missing mount, and advises no new server: %j', async (setup, cluster, problem) => {
    const { problems, page } = await statusWith(setup, cluster);
    expect(problems[0]).toMatch(problem);
    expect(page).not.toMatch(/recreates|gone for good|copy the data/);
  });

  it('only remarks on it while the server works', async () => {
    const { problems, remarks } = await statusWith(startedWithout, healthy);
    expect(problems).toEqual([]);
    expect(remarks).toContainEqual(expect.stringMatching(missing));
    expect(remarks.join()).toMatch(/do not mount it, because any data on it is older; delete its line/);
  });

  it('still tells why a server is down whose container is there', async () => {
    const docker = { status: 'exited', health: undefined, since: undefined, onNetwork: true };
    const { problems } = await statusWith(startedWithout, withNode(withoutServer, 2, { docker }));
    expect(problems).toContainEqual(expect.stringContaining('the container is exited'));
  });

  it('does not advise a new cluster if no server is found', async () => {
    await expect(statusWith(startedWithout, undefined)).rejects.toThrow(missing);
  });

  it('ignores a mount that is not for Docker', async () => {
    expect((await statusWith({ fstab: line('/media/cdrom') }, healthy)).page).not.toContain('mounted');
  });
});

describe('a machine without its disk', () => {
  it.each(['start', 'recover'] as const)('stops %s', async (command) => {
    await expect(admit(command, prefix, dockerWith(startedWithout))).rejects.toThrow(missing);
  });

  it('is named as such when its Docker does not answer', async () => {
    await expect(expectAnswering(prefix, dockerWith(heldBack))).rejects.toThrow(missing);
  });

  it('is not given up by the review', async () => {
    const view = await withDisksOfSilent(withSilentMachine(healthy, 2), dockerWith(heldBack));
    const input = { situation: { kind: 'live', view }, changes: { deployed: [1, 2, 3] }, machines: threeMachines };
    const sentences = silenceSentences(input as unknown as Parameters<typeof silenceSentences>[0]).join();
    expect(sentences).toMatch(missing);
    expect(sentences).not.toContain('gone for good');
  });

  it('stops no deploy once it is marked lost', async () => {
    const machines = threeMachines.map((one) => (one.id === 2 ? { ...one, state: 'lost' as const } : one));
    await expect(admit('deploy', prefix, dockerWith(startedWithout, machines))).resolves.toBeDefined();
  });

  it('is named before the operator chooses the server to recover from', async () => {
    const view = [1, 2, 3].reduce((rest, id) => withSilentMachine(rest, id), healthy);
    const { missingDisks } = await survey({ prefix, docker: dockerWith(heldBack) } as Live, view);
    expect(missingDisks).toEqual([expect.stringMatching(missing)]);
  });

  it('stops a reinit of its server', async () => {
    vi.mocked(readExistingCluster).mockResolvedValue(withoutServer);
    const live = { prefix, docker: dockerWith(startedWithout) } as Live;
    await expect(reinit(live, 'replica1', silentReport())).rejects.toThrow(missing);
  });
});
