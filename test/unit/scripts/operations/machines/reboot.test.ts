import { execFileSync } from 'node:child_process';
import { describe, expect, it, vi } from 'vitest';
import { UnreachableError } from '../../../../../scripts/access/docker-errors.js';
import { trySignals, type Signals } from '../../../../../scripts/access/signals.js';
import { maintain } from '../../../../../scripts/operations/leader/maintain.js';
import { expectNoShutdown, expectRebootable, reboot } from '../../../../../scripts/operations/machines/reboot.js';
import { fakeLive } from '../../fake-cluster.js';
import { dockerOver, threeMachines } from '../../fake-machines.js';
import { fakeClock, idleEngines, ok, silentReport } from '../../fakes.js';

vi.mock(import('../../../../../scripts/access/signals.js'), async (original) => ({
  ...(await original()),
  trySignals: vi.fn(),
}));

/** Gives the next of `items` each time, and then stays at the last. */
const inTurn =
  <T>(items: T[]) =>
  () =>
    items.length > 1 ? items.shift() : items[0];

/** @param boots what it has each time it is asked; undefined while it is down @param answer to `reboot` */
function rebooting(boots: (string | undefined)[], answer: string | undefined, done: string[] = []) {
  const next = inTurn(boots);
  const [engine] = dockerOver(threeMachines, (_, command) => {
    if (command.startsWith('version')) return '28.0.0';
    if (command.startsWith('ps')) return 'pgraft-replica1\tid\texited\timage:1';
    const isOrder = command.includes('reboot');
    const boot = isOrder ? undefined : next();
    done.push(isOrder ? 'reboot' : (boot ?? 'down'));
    return isOrder ? answer : boot && `boot=${boot}\n`;
  }).engines;
  const wait = { deadline: 60_000, fix: 'look at its console', clock: fakeClock() };
  return { engine, done, run: async () => reboot(engine, wait) };
}

describe('the right to reboot', () => {
  /** Each machine is a shell in which functions stand for the programs. @param rules what `sudo -l` lists */
  async function asked({ user = 1000, rules = '', unit = 'enabled' }) {
    const programs = `
      id() { [ $1 = -un ] && echo deploy || echo ${user}; }; systemctl() { echo ${unit}; }; docker() { echo engine; }; cat() { echo boot; }
      reboot() { exit 1; }
      sudo() { [ "$1 $2" = '-n -l' ] || exit 1; echo '${rules}' | grep -E "ALL$|$3"; }`;
    const shell = (script: string) => execFileSync('sh', ['-c', `${programs}\n${script}`], { encoding: 'utf8' });
    await expectRebootable(dockerOver(threeMachines, (_, command) => shell(command.replace(/^sh /, ''))).engines);
  }

  it.each([
    { user: 0 },
    { rules: '(ALL) NOPASSWD: ALL' },
    { rules: '(root) NOPASSWD: /usr/bin/apt, /usr/sbin/reboot' },
  ])('is there with %j', async (login) => {
    await expect(asked(login)).resolves.toBeUndefined();
  });

  it.each([
    '',
    '(root) NOPASSWD: /usr/bin/apt',
    ...['(root) NOPASSWD: /usr/bin/apt', '(root) NOPASSWD: /usr/bin/systemctl reboot', '(postgres) NOPASSWD: ALL'].map(
      (rule) => `(ALL : ALL) ALL\n${rule}`,
    ),
  ])('is missed on each machine with the rules %j', async (rules) => {
    await expect(asked({ rules })).rejects.toThrow(
      /^nothing was changed: .*is not allowed to reboot machine 1[^]*machine 3.*"deploy ALL=\(root\) NOPASSWD: \/usr\/sbin\/reboot/,
    );
  });

  it('is not enough where Docker would not start again', async () => {
    await expect(asked({ user: 0, unit: 'disabled' })).rejects.toThrow('systemctl enable');
  });

  it("is never used on the user's own computer", async () => {
    await expect(expectRebootable(idleEngines.engines)).rejects.toThrow('--reboot needs hosts');
  });
});

it("a machine whose Docker does not answer is looked into there, and not on the user's computer", async () => {
  const [engine] = dockerOver(threeMachines, () => ({ exitCode: 1, stderr: 'it is still starting' })).engines;
  expect(await engine.whyUnreachable()).toMatch(/see "ssh root@\S+ systemctl status docker"/);
});

describe('the next server', () => {
  async function after(state: string) {
    const shell = (script: string) =>
      execFileSync('sh', ['-c', `systemctl() { echo ${state}; }\n${script}`], { encoding: 'utf8' });
    await expectNoShutdown(dockerOver(threeMachines, (_, command) => shell(command.replace(/^sh /, ''))).engines[0]);
  }

  it('is not touched while the machine before it shuts down', async () => {
    await expect(after('degraded')).resolves.toBeUndefined();
    await expect(after('stopping')).rejects.toThrow(/machine 1.* is about to shut down.* --reboot/);
  });
});

describe('a reboot', () => {
  it.each(['status=0\n', 'status=143\n', undefined])('that answers %j is over only with a new boot', async (answer) => {
    const { run, done } = rebooting([undefined, 'old', 'old', undefined, 'new'], answer);
    await run();
    expect(done).toEqual(['down', 'old', 'reboot', 'old', 'down', 'new']);
  });

  it.each([
    [
      ['old'],
      'sudo: a password is required\nstatus=1\n',
      /machine 1.* refuses to reboot: sudo: a password is required$/,
    ],
    [['old'], 'status=0\n', /to boot; last seen: it has not gone down yet; look at its console/],
    [['old', undefined], 'status=0\n', /to boot; last seen: machine 1.* does not answer/],
  ])('fails with the boots %j and the answer %j', async (boots, answer, cause) => {
    await expect(rebooting(boots, answer).run()).rejects.toThrow(cause);
  });
});

describe('maintain on a machine', () => {
  /** @param starts the error of each `docker start` @returns what was done, and the error */
  async function maintained({
    reboots = false,
    status = 0,
    answer = 'status=0',
    starts = [] as Error[],
    pooled = false,
    signals = { kind: 'allowed' } as Signals,
  }) {
    vi.mocked(trySignals).mockResolvedValue(signals);
    const { engine, done } = rebooting(['old', 'old', undefined, 'new'], answer);
    const { opened } = fakeLive(3, (text) => {
      if (text.includes('as sessions')) return [{ sessions: 0, now: '2026-01-02' }];
      if (text.includes('as transactions')) return [{ transactions: 0 }];
      return text.includes('pg_wal_lsn_diff($1') ? [{ lag: '0' }] : undefined;
    });
    const act = async (what: string, error?: Error) => {
      done.push(what);
      return error === undefined ? Promise.resolve() : Promise.reject(error);
    };
    // A pooler that holds its clients serves without a login.
    const pooler = {
      container: 'pgraft-rw-2',
      machine: 2,
      leads: 'primary',
      postgres: undefined,
      connections: 20,
    } as const;
    const poolers = () => [{ ...pooler, status: done.at(-2) === 'new' ? 'exited' : 'running' }];
    const docker: typeof opened.docker = {
      ...opened.docker,
      objects: async (...args) => ({
        ...(await opened.docker.objects(...args)),
        ...(pooled && { poolers: poolers() }),
      }),
      exec: async (container, ...args) =>
        container === pooler.container
          ? ok('target=pgraft-primary\nheld=yes\n')
          : opened.docker.exec(container, ...args),
      engineOf: () => engine,
      stop: async () => act('stop'),
      start: async () => act('start', starts.shift()),
    };
    const run = async () => act('patch').then(() => status);
    const note = (line: string) => {
      if (line.startsWith('warning')) done.push(line);
    };
    const options = { node: 'replica1', command: ['patch'], run, reboots, report: { ...silentReport(), note } };
    await maintain({ ...opened, docker }, options).catch((error: unknown) => done.push(`(${String(error)})`));
    return done.join(' ');
  }
  const cut = new UnreachableError('the connection was closed');

  it.each<[string, Parameters<typeof maintained>[0], RegExp]>([
    ['starts the server after the new boot', { reboots: true }, /^stop patch old reboot old down new start$/],
    ['starts a pooler that Docker has not started after the boot', { reboots: true, pooled: true }, /new start start$/],
    [
      'leaves the server stopped if containers may send no signal after the boot',
      { reboots: true, signals: { kind: 'denied', scope: 'container' } },
      /new \(.*on machine 1.* may not signal each other.*29\.10\.1.*start brings it back\)$/,
    ],
    [
      'starts the server, and fails, if only docker exec may send none',
      { reboots: true, signals: { kind: 'denied', scope: 'exec' } },
      /new start \(.*pgraft-replica1 is back, but on machine 1.*"docker exec"/,
    ],
    [
      'only warns if signals cannot be tested',
      { reboots: true, signals: { kind: 'unknown', problem: 'no space' } },
      /new start warning: signals could not be tested on machine 1.*: no space$/,
    ],
    ['does not reboot after a command that failed', { reboots: true, status: 3 }, /^stop patch start$/],
    ['starts the server after a refused reboot', { reboots: true, answer: 'status=1' }, /reboot start \(.*refuses/],
    ['tries the start again while the machine goes down', { starts: [cut, cut] }, /^stop patch start start start$/],
    ['does not try again what Docker refuses', { starts: [new Error('no space')] }, /^stop patch start \(.*no space/],
  ])('%s', async (_, given, expected) => {
    expect(await maintained(given)).toMatch(expected);
  });
});
