/** The way to a machine, with the real ssh, sshd and docker command. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, readFileSync, statSync } from 'node:fs';
import { createServer, get, type IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Endpoint } from '../../cluster/endpoints.js';
import { UnreachableError } from '../../scripts/access/docker-errors.js';
import { Engine } from '../../scripts/access/engine.js';
import { addressesOf, isListenedOn, listenersOn, readLogin, roomOn } from '../../scripts/access/machine-facts.js';
import { streamTo } from '../../scripts/access/sql.js';
import { logInAt } from '../../scripts/access/sql.js';
import { reachBySshd, reachFrom } from '../../scripts/access/ssh-reach.js';
import { sshTransport } from '../../scripts/access/ssh-transport.js';
import { Tunnel } from '../../scripts/access/ssh-tunnel.js';
import { eventually } from '../support/eventually.js';
import { prefix } from '../unit/scripts/fake-machines.js';
import { ScriptedMachines, scriptedDocker } from '../unit/scripts/operations/machines/scripted-machines.js';
import { LoopbackMachine, mockVersion } from './tunnel/loopback-machine.js';

const patience = 60_000;
let remote: LoopbackMachine;
let tunnel: Tunnel;
let engine: Engine;

beforeEach(async () => {
  remote = await LoopbackMachine.open();
  for (const [name, value] of Object.entries(remote.environment)) vi.stubEnv(name, value);
  tunnel = new Tunnel(remote.machine);
  engine = new Engine('machine 2', sshTransport(remote.machine, tunnel), remote.machine);
});

afterEach(async () => {
  tunnel.close();
  vi.unstubAllEnvs();
  await remote.close();
});

const version = async () => (await engine.rows(['version', '--format', '{{.Server.Version}}'])).flat().join();
const endpoint = (index: 1 | 2) => ({ host: '127.0.0.1', port: remote.ports[index] });
const noTunnel = async () =>
  eventually(
    'the tunnel to be gone',
    () => remote.tunnels(),
    ({ length }) => length === 0,
    patience,
  );

async function serveHttp(): Promise<void> {
  const server = createServer((request, response) => response.end(`got ${request.url ?? ''}`)).listen(endpoint(1));
  onTestFinished(() => {
    server.close().closeAllConnections();
  });
  await once(server, 'listening');
}

describe('the tunnel to a machine', () => {
  it('leads docker to its engine by one login, whatever engine and sessions the user has set up', async () => {
    await remote.startSshd();
    const forward = `LocalForward ${remote.file('users')} ${remote.file('engine')}`;
    remote.configureUser({ more: ['RequestTTY force', 'RemoteCommand false', 'ControlPersist 1h', forward] });
    vi.stubEnv('DOCKER_CONTEXT', 'elsewhere');
    vi.stubEnv('DOCKER_TLS_VERIFY', '1');
    expect(await Promise.all([version(), version(), version()])).toEqual([mockVersion, mockVersion, mockVersion]);
    expect(await engine.shell('echo "$((6 * 7))"')).toBe('42\n');
    expect(remote.logins()).toBe(1);
    expect(statSync(remote.file('users'), { throwIfNoEntry: false })).toBeUndefined();
    const modes = remote.tunnels().map((name) => statSync(join(remote.environment.TMPDIR, name)).mode & 0o777);
    expect(modes).toEqual([0o700]);
  });

  it('forwards a port on demand, also what is written before it is open', async () => {
    await Promise.all([remote.startSshd(), serveHttp()]);
    const request = get({ path: '/early', createConnection: () => engine.connect(endpoint(1)) });
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    expect(await text(response)).toBe('got /early');
    const stream = streamTo(endpoint(1), engine);
    await once(stream, 'connect');
    stream.write('GET /late HTTP/1.0\r\n\r\n');
    expect(await text(stream)).toContain('got /late');
    // a refusal arrives as the end of the connection
    expect(await text(engine.connect(endpoint(2)))).toBe('');
    await expect(logInAt(engine, endpoint(2), { connectionTimeoutMillis: patience })).rejects.toThrow('is refused');
    expect(remote.logins()).toBe(1);
  });

  it('reads the ports, addresses and room of the machine', async () => {
    await Promise.all([remote.startSshd(), serveHttp()]);
    const listeners = await listenersOn(engine);
    expect([endpoint(1), endpoint(2)].map((one) => isListenedOn(listeners, one))).toEqual([true, false]);
    expect(await addressesOf(engine)).toContain('127.0.0.1');
    const { freeDisk, freeMemory } = await roomOn(engine, remote.directory);
    expect(Math.min(freeDisk ?? 0, freeMemory ?? 0)).toBeGreaterThan(0);
    expect((await roomOn(engine, remote.file("it's absent"))).freeDisk).toBeUndefined();
    expect(await readLogin(engine)).toEqual({
      boot: expect.stringMatching(/^[\da-f-]{36}$/) as string,
      engine: 'mock',
    });
  });

  it.each([
    [
      { key: 'other' },
      /^machine 2 \(.+\) refuses your SSH key: .*Permission denied \(publickey\); "ssh -p \d+ \S+" must/,
    ],
    [{ hostKey: '' }, /has a host key that is not in your known_hosts; check and accept it once with: ssh -p/],
    [{ hostKey: 'other' }, /has another host key than the one in your known_hosts/],
  ])('names the cause of a failed login with %j, and leaves nothing', async (user, message) => {
    await remote.startSshd();
    remote.configureUser(user);
    expect(await engine.whyUnreachable()).toMatch(message);
    await noTunnel();
  });

  it('tells an engine that is down from a machine that is', async () => {
    await remote.startSshd();
    remote.stopEngine();
    await expect(version()).rejects.toThrow(UnreachableError);
    expect(await engine.whyUnreachable()).toMatch(/^Docker on machine 2 \(.+\) does not answer at /);
    await remote.startEngine();
    expect(await version()).toBe(mockVersion);
  });

  it('blames neither sshd nor the engine for a docker command that is too new', async () => {
    await remote.startSshd();
    vi.stubEnv('DOCKER_API_VERSION', '1.99');
    expect(await engine.whyUnreachable()).toMatch(/^the docker command here does not fit machine 2: .* is too new/);
  });

  it('names an sshd that forwards nothing', async () => {
    await remote.startSshd('DisableForwarding yes');
    expect(await engine.whyUnreachable()).toContain('sshd must forward sockets and ports');
    expect(await reachBySshd(remote.machine, endpoint(1))).toEqual({
      kind: 'unknown',
      cause: 'its sshd forwards no ports (AllowTcpForwarding)',
    });
  });

  it('repeats the failure of a dead machine without waiting, and notices when it is back', async () => {
    const failure = async () => tunnel.open().catch((error: unknown) => error);
    const first = await failure();
    expect(String(first)).toMatch(
      /machine 2 \(.+\) does not answer: connect to host 127.0.0.1 port \d+: Connection refused/,
    );
    expect(await failure()).toBe(first);
    await expect(text(engine.connect(endpoint(1)))).rejects.toThrow(UnreachableError);
    await remote.startSshd();
    await eventually(
      'the machine to answer',
      async () => engine.whyUnreachable(),
      (why) => why === undefined,
      patience,
    );
  });

  it('gives up a machine that has fallen silent, and opens again', async () => {
    await remote.startSshd();
    await version();
    const sessions = remote.sessions();
    for (const pid of sessions) process.kill(pid, 'SIGSTOP');
    try {
      await noTunnel();
    } finally {
      for (const pid of sessions.reverse()) process.kill(pid, 'SIGKILL');
    }
    await eventually(
      'the end to be noticed',
      () => tunnel.engineSocket,
      (socket) => socket === undefined,
      patience,
    );
    expect(await version()).toBe(mockVersion);
    expect(remote.logins()).toBe(2);
  });

  it.each(['ends', 'is killed'])('ends when its owner %s, and never keeps it alive', async (how) => {
    await remote.startSshd();
    const args = ['--import', 'tsx', join(import.meta.dirname, 'tunnel/owner.ts'), JSON.stringify(remote.machine)];
    const owner = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    onTestFinished(() => void owner.kill());
    await once(owner.stdout, 'data');
    expect(remote.tunnels()).toHaveLength(1);
    if (how === 'ends') owner.stdin.end();
    else owner.kill('SIGKILL');
    expect(await once(owner, 'close')).toEqual(how === 'ends' ? [0, null] : [null, 'SIGKILL']);
    await noTunnel();
  });

  it('is shared by processes that begin at once, and outlives the one that logged in', async () => {
    await remote.startSshd();
    const args = ['--import', 'tsx', join(import.meta.dirname, 'tunnel/owner.ts'), JSON.stringify(remote.machine)];
    const owners = [1, 2, 3].map(() => spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] }));
    onTestFinished(() => {
      for (const owner of owners) owner.kill();
    });
    await Promise.all(owners.map(async (owner) => once(owner.stdout, 'data')));
    await version();
    const ended = owners.map(async (owner) => once(owner, 'close'));
    for (const owner of owners) owner.kill('SIGKILL');
    await Promise.all(ended);
    expect(await version()).toBe(mockVersion);
    expect(await engine.shell('echo here')).toBe('here\n');
    expect(remote.logins()).toBe(1);
    tunnel.close();
    await noTunnel();
  });

  it("waits for a slow proxy as long as the user's ConnectTimeout allows, and names that setting", async () => {
    await remote.startSshd();
    const proxy = `ProxyCommand bash -c 'sleep 7; exec 3<>/dev/tcp/%h/%p; cat <&3 & cat >&3; kill $!'`;
    remote.configureUser({ more: [proxy] });
    await expect(new Tunnel(remote.machine).open()).rejects.toThrow('raise ConnectTimeout in your SSH configuration');
    remote.configureUser({ more: [proxy, 'ConnectTimeout 30'] });
    expect(await version()).toBe(mockVersion);
  });
});

describe('the keeper of the lock', () => {
  it.each(['is killed', 'loses the lock'])('holds it for a run of Terraform, until that %s', async (how) => {
    await remote.startSshd();
    const machines = new ScriptedMachines([remote.machine]).put('image', [2]);
    copyFileSync(scriptedDocker, remote.file('bin/docker'));
    const env = { ...process.env, ENGINE: machines.file(2, ''), PGRAFT_HOME: remote.file('home') };
    const cluster = JSON.stringify({ prefix, machines: [remote.machine] });
    const args = ['--import', 'tsx', join(import.meta.dirname, 'tunnel/hook.ts'), cluster];
    const run = spawn(process.execPath, args, { env, stdio: ['pipe', 'pipe', 'inherit'] });
    onTestFinished(() => void run.kill());
    const ended = once(run, 'close');
    await Promise.race([once(run.stdout, 'data'), ended]);
    expect([machines.locked(), remote.logins()]).toEqual([[2], 1]);
    if (how === 'is killed') run.kill('SIGKILL');
    else process.kill(Number(readFileSync(machines.file(2, 'pid'), 'utf8')));
    expect(await ended).toEqual([null, how === 'is killed' ? 'SIGKILL' : 'SIGINT']);
    await noTunnel();
    expect(machines.locked()).toEqual([]);
  });
});

describe.each([
  ['bash', async (one: Endpoint) => reachFrom(remote.machine, one, tunnel)],
  ['sshd', async (one: Endpoint) => reachBySshd(remote.machine, one)],
])('a port that a machine tries by %s', (_, reach) => {
  it('is open or refused', async () => {
    await Promise.all([remote.startSshd(), serveHttp()]);
    const results = await Promise.all([endpoint(1), endpoint(2)].map(reach));
    expect(results).toEqual([{ kind: 'open' }, { kind: 'refused' }]);
  });

  it('is silent if its packets are dropped', async () => {
    await remote.startSshd();
    // the kernel drops them while a listener's queue is full
    const script = `use IO::Socket::INET; my $s = IO::Socket::INET->new(LocalAddr => $ARGV[0], ReuseAddr => 1) or die; listen($s, 0); syswrite(STDOUT, 1); <STDIN>`;
    const listener = spawn('perl', ['-e', script, `127.0.0.1:${endpoint(1).port}`]);
    await once(listener.stdout, 'data');
    const filler = connect(endpoint(1));
    onTestFinished(() => {
      filler.destroy();
      listener.kill();
    });
    await once(filler, 'connect');
    expect(await reach(endpoint(1))).toEqual({ kind: 'silent' });
  });
});
