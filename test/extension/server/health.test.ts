/** One group of three, queried over HTTP: undisturbed, with misbehaving clients, and while its primary changes. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { docker } from '../../support/node-container.js';
import { ask, HealthPorts, holdOpen, RoleStream, statusOf } from './health-client.js';
import { RecordedSession } from './recorded-session.js';
import { ServerGroup, type Server } from './server-group.js';
import { healthy } from './serving.js';

let group: ServerGroup;
let ports: HealthPorts;
const streams: RoleStream[] = [];

beforeAll(async () => {
  ports = await HealthPorts.take(3);
  group = await ServerGroup.create(['primary', 'replica1', 'replica2'], (place, server) => [
    ...ports.publish(place, server),
    ...['--env', `PGRAFT_POSTGRES_SETTINGS=shared_buffers = '32MB'\nmax_connections = '20'`],
  ]);
  await group.form();
});
afterAll(() => {
  group.remove();
  ports.release();
});
beforeEach(() => {
  group.showLogsOnFailure();
});
afterEach(() => {
  for (const stream of streams.splice(0)) stream.close();
});

async function follow(server: Server): Promise<RoleStream> {
  const stream = await RoleStream.open(ports.of(server.id));
  streams.push(stream);
  return stream;
}

/** The first event of a server that accepts commits; none of them does yet. */
async function firstWritable(of: readonly RoleStream[], deadline: number) {
  const look = () => of.flatMap(({ events }) => events.find(({ writable }) => writable) ?? []);
  const [event] = await eventually('another primary', look, (found) => found.length === 1, deadline, 20);
  if (event === undefined) throw new Error('accepted without a primary');
  return event;
}

/** Unix time in milliseconds of the newest line with `text`. */
function lastLogged(server: Server, text: string): number {
  const line = server
    .log()
    .split('\n')
    .findLast((each) => each.includes(text));
  const [day = '', time = ''] = line?.split(' ') ?? [];
  return Date.parse(`${day}T${time}Z`);
}

/** Milliseconds: 10, and as many for a machine that runs other tests meanwhile; the next heartbeat may take 50. */
const promptly = 20;
/** So many that one delay of a busy machine does not matter. */
const switchovers = 5;

const portOf = (server: Server) => ports.of(server.id);

/** Path, then the status on the primary and on a standby. */
const statuses: readonly (readonly [string, number, number])[] = [
  ['/', 200, 503],
  ['/primary', 200, 503],
  ['/master', 200, 503],
  ['/leader', 200, 503],
  ['/read-write', 200, 503],
  ['/standby-leader', 503, 503],
  ['/replica', 503, 200],
  ['/replica?lag=10MB', 503, 200],
  ['/replica?lag=ten', 400, 400],
  ['/read-only', 200, 200],
  ['/quorum', 503, 200],
  ['/read-only-quorum', 200, 200],
  ['/synchronous', 503, 503],
  ['/sync', 503, 503],
  ['/read-only-sync', 200, 503],
  ['/asynchronous', 503, 503],
  ['/async', 503, 503],
  ['/health', 200, 200],
  ['/liveness', 200, 200],
  ['/readiness', 200, 200],
  ['/readiness?lag=1MB&mode=write', 200, 200],
  ['/patroni', 200, 200],
  ['/cluster', 200, 200],
  ['/history', 200, 200],
  ['/metrics', 200, 200],
  ['/nothing', 404, 404],
];

/** Every path on every server, once the standbys have caught up; the same for each method. */
async function expectStatuses(): Promise<void> {
  const { primary, standbys } = await healthy(group, 30_000);
  for (const standby of standbys) {
    const ready = () => statusOf(portOf(standby), '/readiness');
    await eventually(`${standby.name} to be ready`, ready, (status) => status === 200, 3_000);
  }
  for (const method of ['GET', 'HEAD', 'OPTIONS']) {
    for (const server of [primary, ...standbys]) {
      const seen = await Promise.all(
        statuses.map(async ([path]) => [path, await statusOf(portOf(server), path, method)]),
      );
      const wanted = statuses.map(([path, ofPrimary, ofStandby]) => [path, server === primary ? ofPrimary : ofStandby]);
      expect({ server: server.name, method, seen }).toEqual({ server: server.name, method, seen: wanted });
    }
  }
}

describe('GET /events', () => {
  it('tells the role of each server at once, in one line with its keys in order', async () => {
    const { primary, standbys } = await healthy(group, 20_000);
    const { current_term: term, promotion_timeline: timeline } = await primary.status();
    for (const server of [primary, ...standbys]) {
      const stream = await follow(server);
      const [role, writable] = server === primary ? ['primary', true] : ['standby', false];
      await stream.shows({ name: server.name }, 1_000);
      const event = { name: server.name, node: server.id, role, writable, term, timeline };
      expect(stream.text).toBe(`data: ${JSON.stringify(event)}\n\n`);
    }
  });

  it('gives a sign of life each second', async () => {
    const stream = await follow(group.primary);
    await eventually(
      'three signs of life',
      () => stream.text.split('\n').filter((line) => line === ': ').length,
      (count) => count >= 3,
      4_500,
    );
    expect(stream.events).toHaveLength(1);
  });

  it('tells of a failover', async () => {
    const { primary, standbys } = await healthy(group, 20_000);
    const last = await primary.status();
    const others = await Promise.all(standbys.map(follow));
    const killed = promisify(execFile)('docker', ['kill', primary.hostname]);
    const promoted = await firstWritable(others, 5_000);
    await killed;
    expect(promoted).toMatchObject({ role: 'primary', timeline: (last.promotion_timeline ?? 0) + 1 });
    expect(promoted.term).toBeGreaterThan(last.current_term);
    docker(['start', primary.hostname]);
    await healthy(group, 30_000);
  });

  it('tells at once of a server that accepts commits, and of one that follows it', async () => {
    const delays: Record<'accepts' | 'follows', number[]> = { accepts: [], follows: [] };
    for (let i = 0; i < switchovers; i += 1) {
      const { primary, standbys } = await healthy(group, 30_000);
      const others = await Promise.all(standbys.map(follow));
      await primary.query('SELECT pgraft_transfer_leadership()').catch(() => undefined); // it may end with the answer
      const promoted = await firstWritable(others, 10_000);
      const follower = standbys.findIndex(({ id }) => id !== promoted.node);
      const following = await others[follower]?.shows({ role: 'standby', timeline: promoted.timeline }, 5_000);
      const newPrimary = standbys.find(({ id }) => id === promoted.node) as Server;
      delays.accepts.push(promoted.at - lastLogged(newPrimary, 'commits are accepted'));
      delays.follows.push((following?.at ?? 0) - lastLogged(standbys[follower] as Server, 'this server follows'));
    }
    console.info(`logged to event received: ${JSON.stringify(delays)} ms`);
    for (const all of Object.values(delays)) {
      expect(all.sort((one, other) => one - other)[Math.floor(switchovers / 2)]).toBeLessThanOrEqual(promptly);
    }
  });
});

describe('a primary that is cut off the network', () => {
  /** Asks its own server again and again; a line each: when, and the answer's first line. */
  const record = `while :; do at=$(date +%s%3N); exec 3<>/dev/tcp/127.0.0.1/8008
    printf 'OPTIONS /primary HTTP/1.0\\r\\n\\r\\n' >&3; read -r said <&3; echo "$at $said"; sleep 0.01; done >/tmp/said`;

  it('no longer says that it is one when another server does', async () => {
    const { primary, standbys } = await healthy(group, 20_000);
    const others = await Promise.all(standbys.map(follow));
    docker(['exec', '--detach', primary.hostname, 'bash', '-c', record]);
    const said = () => [...primary.exec(['cat', '/tmp/said']).matchAll(/^(\d+) HTTP\/1.1 (\d+)/gm)];
    await eventually('its first answers', said, (lines) => lines.length > 5, 5_000);
    const cut = promisify(execFile)('docker', ['network', 'disconnect', group.place.network, primary.hostname]);
    const promoted = await firstWritable(others, 10_000);
    await cut;
    const last = Math.max(...said().flatMap(([, at, status]) => (status === '200' ? Number(at) : [])));
    console.info(`last 200 of the old primary to the first event of the new one: ${promoted.at - last} ms`);
    expect(last).toBeGreaterThan(0);
    expect(last).toBeLessThan(promoted.at);
    docker(['network', 'connect', group.place.network, primary.hostname]);
    await healthy(group, 40_000);
  });
});

describe('each path has the status code that Patroni gives it', () => {
  it('on the primary and on standbys', expectStatuses);

  it('after a failover', async () => {
    const { primary, standbys } = await healthy(group, 20_000);
    docker(['kill', primary.hostname]);
    const takers = () => Promise.all(standbys.map((standby) => statusOf(portOf(standby), '/primary')));
    await eventually('another primary', takers, (seen) => seen.includes(200), 5_000, 20);
    docker(['start', primary.hostname]);
    await expectStatuses();
    const after = await healthy(group, 5_000);
    const { body } = await ask(portOf(after.primary), '/metrics');
    const outage = Number(/^pgraft_last_outage_seconds (.*)$/m.exec(body)?.[1]);
    expect(outage).toBeGreaterThan(0);
    expect(outage).toBeLessThan(5);
  });

  it('where PostgreSQL is in recovery and lets nobody in', async () => {
    const { primary, standbys } = await healthy(group, 20_000);
    const [standby] = standbys;
    if (standby === undefined) throw new Error('there is no standby');
    // it stays in that state only while there is no primary (R49)
    await primary.query("SELECT pgraft_set_config('failover_enabled', 'false')");
    docker(['stop', primary.hostname]);
    standby.exec(['pgraft-node', 'lower']);
    docker(['restart', standby.hostname]);
    const state = async () => (await ask(portOf(standby), '/patroni').catch(() => undefined))?.body ?? '';
    await eventually('an answer', state, (text) => text.includes('"state":"starting"'), 20_000);
    await expect(standby.query('SELECT 1')).rejects.toMatchObject({ code: '57P03' });
    const paths = ['/primary', '/replica', '/read-only', '/health', '/readiness', '/liveness', '/cluster', '/metrics'];
    const seen = await Promise.all(paths.map((path) => statusOf(portOf(standby), path)));
    expect(seen).toEqual([503, 503, 503, 503, 503, 200, 200, 200]);
    docker(['start', primary.hostname]);
    await healthy(group, 60_000);
    await primary.query("SELECT pgraft_set_config('failover_enabled', 'true')");
  });

  it('where nobody else can log in', async () => {
    const { primary } = await healthy(group, 20_000);
    const sessions: RecordedSession[] = [];
    const open = () =>
      RecordedSession.open(primary).then(
        (session) => sessions.push(session) > 0,
        (error: unknown) => !String(error).includes('too many clients'),
      );
    while (await open());
    expect(sessions.length).toBeGreaterThan(0);
    expect(await statusOf(portOf(primary), '/primary')).toBe(200);
    await Promise.all(sessions.map((session) => session.end()));
  });
});

describe('a server whose port is taken', () => {
  const take = `$port = IO::Socket::INET->new(Listen => 1, LocalPort => 8008, ReuseAddr => 1) or select undef, undef, undef, 0.01
    until $port; open my $file, '>', '/tmp/taker'; print $file $$; close $file; sleep 600`;

  it('warns, and goes on without', async () => {
    const { primary, standbys } = await healthy(group, 20_000);
    const [standby] = standbys as [Server];
    const restartWorker = () => standby.exec(['kill', '-TERM', standby.workerPid('consensus')]);
    const logged = standby.log().length;
    docker(['exec', '--detach', standby.hostname, 'perl', '-MIO::Socket::INET', '-e', take]);
    restartWorker();
    await standby.logs('could not listen on 0.0.0.0:8008: address already in use', logged, 10_000);
    expect(standby.log().slice(logged)).toMatch(/WARNING: {2}pgraft: .* could not listen on/);
    await healthy(group, 10_000);
    await group.write(primary);
    standby.exec(['sh', '-c', 'kill "$(cat /tmp/taker)"']);
    restartWorker();
    await eventually(
      'an answer',
      () => statusOf(portOf(standby), '/replica'),
      (status) => status === 200,
      10_000,
    );
  });
});

describe('documents', () => {
  it('tell the members, and what monitoring wants to know', async () => {
    const { primary, standbys } = await healthy(group, 20_000);
    const { promotion_timeline: timeline } = await primary.status();
    for (const server of group.servers) {
      const { members } = JSON.parse((await ask(portOf(server), '/cluster')).body) as { members: object[] };
      expect(members).toEqual(
        group.servers.map(({ name, hostname }) => ({
          ...{ name, host: hostname, port: 5432, timeline },
          ...(name === primary.name
            ? { role: 'leader', state: 'running' }
            : { role: 'quorum_standby', state: 'streaming', lag: expect.any(Number) as number }),
        })),
      );
    }
    const { headers, body } = await ask(portOf(primary), '/metrics');
    expect(headers['content-type']).toBe('text/plain; version=0.0.4; charset=utf-8');
    expect(body).toContain('\npgraft_failover_safe 1\n');
    for (const { name } of standbys) expect(body).toContain(`\npgraft_standby_lag_bytes{standby="${name}"} `);
    const history = JSON.parse((await ask(portOf(primary), '/history')).body) as unknown[][];
    const [ended, at, why, when, who] = history.at(-1) ?? [];
    expect([ended, who]).toEqual([(timeline ?? 0) - 1, primary.name]);
    expect(at).toBeGreaterThan(0);
    expect(why).toMatch(/^promotion of term \d+$/);
    expect(when).toMatch(/^20.*\+00:00$/);
  });
});

describe('clients that misbehave do not disturb the group', () => {
  const half = 'GET /primary HTTP/1.1\r\nHost: ';

  it.each<[string, string, number]>([
    ['says what is no request', 'EHLO example.com\r\n\r\n', 400],
    ['begins with TLS', '\x16\x03\x01\x02\x00\x01', 400],
    ['sends more than 8 KiB', `${half}${'x'.repeat(9_000)}`, 431],
    ['wants to change something', 'POST /switchover HTTP/1.1\r\nContent-Length: 2\r\n\r\n{}', 405],
  ])('one that %s gets an error, and is disconnected', async (_, text, status) => {
    const [connection] = await holdOpen(portOf(group.primary), 1, text);
    await eventually('the end', () => connection?.ended === true, Boolean, 3_000);
    expect(connection?.received).toMatch(new RegExp(`^HTTP/1.1 ${status} [^]*\r\nConnection: close\r\n`));
  });

  it('two requests at once get their answers in order', async () => {
    const [connection] = await holdOpen(
      portOf(group.primary),
      1,
      'OPTIONS /liveness HTTP/1.1\r\n\r\nOPTIONS /nothing HTTP/1.0\r\n\r\n',
    );
    await eventually('the end', () => connection?.ended === true, Boolean, 3_000);
    expect(connection?.received.match(/HTTP\/1.1 \d+/g)).toEqual(['HTTP/1.1 200', 'HTTP/1.1 404']);
  });

  it('200 of them with half a request: the oldest go at once, all after 10 s; who asks meanwhile is answered', async () => {
    const { primary } = await healthy(group, 20_000);
    const { current_term, promotion_term } = await primary.status();
    const stream = await follow(primary);
    const connections = await holdOpen(portOf(primary), 200, half);
    const open = () => connections.filter(({ ended }) => !ended).length;
    await eventually('the oldest to go', open, (count) => count < 64, 3_000);
    for (let i = 0; i < 20; i += 1) {
      expect(await statusOf(portOf(primary), '/primary', 'OPTIONS')).toBe(200);
      await group.write(primary);
    }
    expect(open()).toBeGreaterThan(0);
    await eventually('the others to go', open, (count) => count === 0, 13_000);
    expect(connections.every(({ received }) => received === '')).toBe(true);
    expect(await primary.status()).toMatchObject({ current_term, promotion_term, role: 'primary', writable: true });
    expect(stream.ended).toBe(false);
    expect(stream.events).toHaveLength(1);
  });
});
