/** The program that has PgBouncer follow the cluster, with servers, PgBouncer and pgraft-relay played by files. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';

const script = fileURLToPath(new URL('../../../images/pooler/pgraft-pooler', import.meta.url));
const deadline = 20_000;
const servers = ['one', 'two', 'three'];
/** For fakes that poll: the program `sleep` would be started over a hundred times a second. */
const sleep = 'exec {idle}<> <(:); sleep() { read -r -t "$1" -u "$idle" || true; }';

let root: string;
let running: ChildProcess | undefined;

const environment = () => ({ PATH: `${root}/bin:${process.env['PATH'] ?? ''}`, PGRAFT_ROOT: root });
const linesOf = (name: string) => readFileSync(join(root, name), 'utf8').split('\n').slice(0, -1);
const orders = () => linesOf('orders.log');
const reloads = () => linesOf('reloads.log');

function program(name: string, body: string): void {
  writeFileSync(join(root, 'bin', name), `#!/bin/bash\n${body}\n`, { mode: 0o755 });
}

function order(...args: string[]) {
  return spawnSync('bash', [script, ...args], { env: environment(), encoding: 'utf8', timeout: deadline });
}

/** What a server says of itself. */
function says(server: string, role: string, term = 1): void {
  const news = { name: server, node: 1, role, writable: role === 'primary', term, timeline: 1 };
  appendFileSync(join(root, `news-${server}`), `data: ${JSON.stringify(news)}\n\n`);
}

async function sees(last: string): Promise<void> {
  await eventually(`the order "${last}"`, orders, (all) => all.at(-1) === last, deadline);
}

async function seesLifetime(seconds: number): Promise<void> {
  await eventually('a reload', reloads, (all) => all.at(-1) === `server_lifetime = ${seconds}`, deadline);
}

async function seesState(state: string): Promise<void> {
  await eventually(
    'the state',
    () => order('state').stdout,
    (text) => text === state,
    deadline,
  );
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'pgraft-pooler-'));
  mkdirSync(join(root, 'bin'));
  mkdirSync(join(root, 'var/lib/pgraft-pooler'), { recursive: true });
  for (const log of ['orders.log', 'sessions.log']) writeFileSync(join(root, log), '');
  for (const server of servers)
    for (const kind of ['news', 'positions']) writeFileSync(join(root, `${kind}-${server}`), '');
  // a server sends keepalive lines, and nothing at all while the file `frozen-<server>` exists
  program(
    'curl',
    `${sleep}
     url="\${@: -1}"; host="\${url#http://}"; host="\${host%%:*}"
     [[ $url == */events ]] && exec <"${root}/news-$host" || exec <"${root}/positions-$host"
     while sleep 0.05; do
       [[ ! -e "${root}/frozen-$host" ]] || continue
       while IFS= read -r line; do echo "$line"; done
       echo ': ' || exit
     done`,
  );
  // reports each route as drained, unless the file `busy` exists
  program(
    'pgraft-relay',
    `(($# == 2)) || exec cat >>"${root}/sessions.log"
     while IFS= read -r line; do
       [[ $line != backends* ]] || { echo '41 42 ' >"\${line#backends * }"; continue; }
       echo "relay \${line% }" >>"${root}/orders.log"
       [[ $line == lead* || $line == hold ]] && ((++routes)) && [[ ! -e "${root}/busy" ]] && echo "drained $routes"
     done`,
  );
  program('pgraft-lookup', 'exec sleep 600');
  const reload = `grep ^server_lifetime ${root}/var/lib/pgraft-pooler/pgbouncer.ini >>${root}/reloads.log`;
  const body = `${sleep}; trap "${reload}" HUP; trap exit INT; touch ${root}/reloads.log; while :; do sleep 0.02; done`;
  // a shell cannot trap a signal that was ignored when it started; PgBouncer can
  program('pgbouncer', `exec env --default-signal=INT,HUP bash -c '${body}'`);
});
afterEach(async () => {
  const program = running;
  running = undefined;
  if (program?.exitCode === null) {
    const ended = new Promise((resolve) => program.once('exit', resolve));
    program.kill('SIGTERM');
    await ended;
  }
  rmSync(root, { recursive: true });
});

async function start(leads: 'primary' | 'standby'): Promise<void> {
  running = spawn('bash', [script, 'run'], { env: { ...environment(), PGRAFT_POOLER: leads }, stdio: 'ignore' });
  const input = ['password=a"b', ...servers.map((server) => `server=${server}`)].map((line) => `${line}\n`).join('');
  const configure = () =>
    spawnSync('bash', [script, 'configure'], { env: environment(), input, timeout: deadline }).status;
  await eventually(
    'it to run',
    () => order('release').status,
    (status) => status === 0,
    deadline,
  );
  expect(configure()).toBe(0);
  await eventually('PgBouncer', () => existsSync(join(root, 'reloads.log')), Boolean, deadline);
}

describe('the pooler for writes', () => {
  beforeEach(async () => {
    await start('primary');
    says('one', 'primary');
    says('two', 'standby');
    await sees('relay lead one');
  });

  it('leads to the primary, with the password where only it can read it', async () => {
    await seesState('target=one\nheld=no\n');
    expect(readFileSync(join(root, 'var/lib/pgraft-pooler/pgpass'), 'utf8')).toBe('*:*:*:pgraft_pooler:a"b\n');
  });

  it('has clients wait while there is none, and then leads to the new one; the old connections end', async () => {
    says('one', 'waiting');
    await sees('relay lead');
    says('two', 'primary', 2);
    await sees('relay cut one');
    expect(orders().slice(-2)).toEqual(['relay lead two', 'relay cut one']);
  });

  it('closes idle connections soon while a server has few free ones, and leaves the busy ones alone', async () => {
    const limits = () =>
      linesOf('var/lib/pgraft-pooler/pgbouncer.ini').filter((line) => /^server_(life|idle)/.test(line));
    for (const [room, seconds] of Object.entries({ sweep: 0.05, low: 1, enough: 600 })) {
      const before = reloads().length;
      appendFileSync(join(root, 'var/lib/pgraft-pooler/orders'), `room ${room}\n`);
      await eventually('a reload', reloads, (all) => all.length > before, deadline);
      expect(limits()).toEqual(['server_lifetime = 3600', `server_idle_timeout = ${seconds}`]);
      await sees(room === 'sweep' ? 'relay lead' : 'relay lead one');
    }
  });

  it('believes the newer term when two say that they are the primary', async () => {
    says('two', 'primary', 3);
    await sees('relay cut one');
    await seesState('target=two\nheld=no\n');
  });

  it('holds clients until another server is the primary', async () => {
    expect(order('hold', '60').stdout).toBe('drained\n');
    await sees('relay hold');
    await seesState('target=one\nheld=yes\n');
    says('one', 'standby');
    says('two', 'primary', 2);
    await seesState('target=two\nheld=no\n');
    await sees('relay cut one');
    expect(orders().slice(-2)).toEqual(['relay lead two', 'relay cut one']);
    await seesLifetime(3600);
  });

  it('releases clients on command, and by itself when the time is over', async () => {
    order('hold', '60');
    await sees('relay hold');
    order('release');
    await sees('relay lead one');
    order('hold', '2');
    const twice = 'relay hold,relay lead one,relay hold,relay lead one';
    await eventually('both again', orders, (all) => all.join().endsWith(twice), deadline);
  });

  it('says when a connection stays open, and holds until it is released', async () => {
    await seesState('target=one\nheld=no\n');
    writeFileSync(join(root, 'busy'), '');
    expect(order('hold', '60').stdout).toBe('busy\n');
    await seesState('target=one\nheld=yes\n');
    order('release');
    await sees('relay lead one');
    await seesLifetime(3600);
    expect(reloads()).toContain('server_lifetime = 0');
  });

  it('tells the relay of a hold that begins during a sweep, because only a hold ends the kept connections', async () => {
    appendFileSync(join(root, 'var/lib/pgraft-pooler/orders'), 'room sweep\n');
    await sees('relay lead');
    order('hold', '60');
    await sees('relay hold');
  });

  it('asks the relay for the sessions of the pool', () => {
    expect(order('backends', 'one')).toMatchObject({ status: 0, stdout: '41 42\n' });
  });
});

describe('the session address', () => {
  const sessionOrders = () =>
    linesOf('sessions.log')
      .map((line) => line.trim())
      .join(', ');
  const gets = async (all: string) =>
    eventually(`the orders "${all}"`, sessionOrders, (text) => text === all, deadline);

  beforeEach(async () => {
    await start('primary');
    says('one', 'primary');
    await gets('lead one');
  });

  it('is not held, and its sessions end before anybody is led to the next primary', async () => {
    expect(order('hold', '60').stdout).toBe('drained\n');
    says('two', 'primary', 2);
    await gets('lead one, lead, cut one, lead two');
  });

  it('keeps its sessions when it is configured again, and while the primary is not writable', async () => {
    const input = `password=new\n${servers.map((server) => `server=${server}\n`).join('')}`;
    expect(spawnSync('bash', [script, 'configure'], { env: environment(), input }).status).toBe(0);
    await seesLifetime(3600);
    says('one', 'waiting');
    await gets('lead one, lead');
    says('one', 'primary');
    await gets('lead one, lead, lead one');
  });

  it('keeps the sessions of a primary that tries to give up leadership, and stays', async () => {
    says('one', 'promoting');
    says('one', 'primary');
    await gets('lead one, lead, lead one');
  });

  it('ends the sessions of a primary that has become a standby, while there is no other', async () => {
    says('one', 'standby', 2);
    await gets('lead one, lead, cut one');
  });

  it('ends the sessions of a primary that is elected again', async () => {
    says('one', 'primary', 2);
    await gets('lead one, lead, cut one, lead one');
  });

  it('does not go back to a frozen primary when the next one falls silent', async () => {
    says('two', 'primary', 2);
    says('two', 'waiting', 2);
    says('two', 'primary', 2);
    await gets('lead one, lead, cut one, lead two, lead, lead two');
  });
});

describe('a pooler that is not configured yet', () => {
  it('does not hold up a switchover', async () => {
    running = spawn('bash', [script, 'run'], { env: { ...environment(), PGRAFT_POOLER: 'primary' }, stdio: 'ignore' });
    const { stdout } = await eventually(
      'it to run',
      () => order('hold', '15'),
      ({ status }) => status === 0,
      deadline,
    );
    expect(stdout).toBe('drained\n');
  });
});

describe('the pooler and a power cut', () => {
  const home = () => join(root, 'var/lib/pgraft-pooler');
  const stored = ['pgpass', 'cluster'];

  it('syncs what it is configured with before the rename and the directory after it, and nothing in a failover', async () => {
    program('sync', `echo "$1" $(cd "${home()}" && ls -d pgpass* cluster* 2>/dev/null) >>"${root}/syncs.log"`);
    await start('primary');
    says('one', 'primary');
    await seesState('target=one\nheld=no\n');
    expect(linesOf('syncs.log').map((line) => line.replace(home(), '.'))).toEqual([
      './ports.new',
      '.',
      './pgpass.new pgpass.new',
      '. pgpass',
      './cluster.new cluster.new pgpass',
      '. cluster pgpass',
    ]);
  });

  it.each(stored)('says that it is not configured when %s is empty, and takes a new configuration', async (empty) => {
    for (const name of stored) writeFileSync(join(home(), name), name === empty ? '' : 'one\n');
    expect(order('state')).toMatchObject({
      status: 1,
      stderr: 'pgraft-code: not-configured\npgraft-pooler: it is not configured\n',
    });
    await start('primary');
    says('two', 'primary');
    await seesState('target=two\nheld=no\n');
  });
});

describe('the pooler for reads', () => {
  it('leads to the standbys, to others while one is spared, and to the primary when there is none', async () => {
    await start('standby');
    says('one', 'primary');
    await sees('relay lead one');
    says('two', 'standby');
    says('three', 'standby');
    await eventually('both', orders, (all) => all.includes('relay lead two three'), deadline);
    writeFileSync(join(root, 'busy'), '');
    order('spare', 'two', '090');
    await eventually('the other', orders, (all) => all.includes('relay lead three'), deadline);
    // connections expire for as long as one to the spared standby is left
    await seesLifetime(2);
    rmSync(join(root, 'busy'));
    says('three', 'waiting');
    await sees('relay lead one');
    await seesLifetime(3600);
  });

  it('keeps its targets when it is configured again, except those that are no longer named', async () => {
    await start('standby');
    says('two', 'standby');
    says('three', 'standby');
    await sees('relay lead two three');
    const before = orders().length;
    const configure = (input: string) => spawnSync('bash', [script, 'configure'], { env: environment(), input }).status;
    expect(configure('password=a\nserver=two\nserver=three\n')).toBe(0);
    await seesLifetime(3600);
    expect(configure('password=a\nserver=three\n')).toBe(0);
    await sees('relay lead three');
    expect(orders().slice(before)).toEqual(['relay lead three']);
  });
});

describe('the pooler for reads, and standbys that fall behind', () => {
  const leadsTo = () => /^target=(.*)$/m.exec(order('state').stdout)?.[1];

  /** One round of reports for each position of the primary. @returns where the pooler then leads */
  function reports(positions: readonly number[], replayed: (position: number) => Record<string, number>) {
    const lines = positions.flatMap((position) => [
      `position one location ${position}\n`,
      ...Object.entries(replayed(position)).map(([host, at]) => `position ${host} replayed_location ${at}\n`),
    ]);
    appendFileSync(join(root, 'var/lib/pgraft-pooler/orders'), lines.join(''));
    // answered after the orders before it
    expect(order('backends', 'one').status).toBe(0);
    return leadsTo();
  }

  beforeEach(async () => {
    await start('standby');
    says('one', 'primary');
    await sees('relay lead one');
    says('two', 'standby');
    says('three', 'standby');
    await seesState('target=two three\nheld=no\n');
  });

  it('avoids one that lacks a few bytes for seconds, until it has kept up for a while', async () => {
    const stuck = (at: number) => ({ two: 100, three: at });
    const level = (at: number) => ({ two: at, three: at });
    expect(reports([100, 101, 101, 101], stuck)).toBe('two three');
    expect(reports([101], stuck)).toBe('three');
    expect(reports([102, 103, 104, 105], level)).toBe('three');
    expect(reports([106, 107], (at) => ({ two: 104, three: at }))).toBe('three');
    expect(reports([108, 109, 110, 111], level)).toBe('three');
    expect(reports([112], level)).toBe('two three');
    // connections are replaced for a moment, so that it gets its share
    await seesLifetime(2);
    await seesLifetime(3600);
    expect(orders().filter((line) => line.includes('cut'))).toEqual([]);
  });

  it('takes neither a busy cluster nor a record that is flushed in part for lag', () => {
    const busy = [3, 4, 5, 6, 7, 8].map((second) => second * 1e8 + 8);
    expect(reports(busy, (at) => ({ two: at - 2e8, three: at }))).toBe('two three');
    const page = 8192 * 100_000;
    expect(reports(Array<number>(8).fill(page), () => ({ two: page - 40, three: page - 40 }))).toBe('two three');
  });

  it('leads to the primary when all lag, and to them when there is no primary', async () => {
    expect(reports([101, 101, 101, 101], () => ({ two: 100, three: 100 }))).toBe('one');
    says('one', 'waiting');
    await sees('relay lead two three');
  });

  it('does not expect WAL that was lost with its primary', async () => {
    expect(reports([900, 900, 900], () => ({ two: 100, three: 100 }))).toBe('two three');
    says('one', 'standby');
    await sees('relay lead one two three');
    says('one', 'primary', 2);
    await sees('relay lead two three');
    expect(reports([200], () => ({ two: 200, three: 200 }))).toBe('two three');
  });

  it("reads the positions in the servers' documents", async () => {
    appendFileSync(join(root, 'positions-one'), '{"role":"primary","xlog":{"location":900},"timeline":1}\n'.repeat(4));
    const behind = () => {
      appendFileSync(join(root, 'positions-two'), '{"xlog":{"received_location":900,"replayed_location":100}}\n');
      return leadsTo();
    };
    await eventually('the other standby', behind, (target) => target === 'three', deadline);
  });

  it('leaves a server that is silent, and returns to it', async () => {
    writeFileSync(join(root, 'frozen-two'), '');
    await sees('relay lead three');
    rmSync(join(root, 'frozen-two'));
    await sees('relay lead two three');
  });
});

describe('the command line', () => {
  it.each([
    [['hold', 'long'], "'long' is no number of seconds"],
    [['spare', '', '5'], "'' is not a host name"],
    [['backends', 'a b'], "'a b' is not a host name"],
    [['hold'], 'use: pgraft-pooler hold <seconds>'],
    [['leave'], "unknown command 'leave'"],
    [['release'], 'it does not run'],
    [['state'], 'it is not configured'],
    [['reconnect'], 'it is not configured'],
  ])('refuses %j', (args, cause) => {
    const { status, stderr } = order(...args);
    expect(status).toBe(1);
    expect(stderr).toContain(cause);
  });
});

describe('TLS', () => {
  const stored = (name: string) => readFileSync(join(root, 'var/lib/pgraft-pooler', name), 'utf8');
  const pems = ['certificate', 'key', 'authority'].map((name) => `${name}=${Buffer.from(name).toString('base64')}`);
  const required = { PGRAFT_TLS: 'required' };

  function send(command: string, lines: readonly string[], variables = {}) {
    const input = lines.map((line) => `${line}\n`).join('');
    const env = { ...environment(), ...variables };
    return spawnSync('bash', [script, command], { env, input, encoding: 'utf8', timeout: deadline });
  }

  async function seesMode(mode: string): Promise<void> {
    const look = () => stored('pgbouncer.ini').includes(`client_tls_sslmode = ${mode}\n`);
    await eventually(`client_tls_sslmode = ${mode}`, look, Boolean, deadline);
  }

  it('is turned on and off by reloads, and replaces the plain connections to the servers once', async () => {
    await start('primary');
    expect(send('tls', [...pems, 'clients=allow']).stdout).toBe('reloads\n');
    await seesMode('allow');
    expect([stored('certificate.pem'), stored('authority.pem')]).toEqual(['key\ncertificate\n', 'authority\n']);
    send('tls', [...pems, 'clients=require']);
    await seesMode('require');
    send('tls', []);
    await seesMode('disable');
    await sees('relay tls');
    const trusts = `relay tls ${root}/var/lib/pgraft-pooler/authority.pem`;
    expect(orders()).toEqual([trusts, 'relay outdate', trusts, 'relay tls']);
  });

  it('that is required comes before any route, and cannot be turned off', async () => {
    const env = { ...environment(), ...required, PGRAFT_POOLER: 'primary' };
    running = spawn('bash', [script, 'run'], { env, stdio: 'ignore' });
    says('one', 'primary');
    const configure = () => send('configure', ['password=a', 'server=one', 'postgres_port=6000'], required).status;
    await eventually('it to run', configure, (status) => status === 0, deadline);
    expect(send('state', [], required).stderr).toContain('it is not configured');
    send('tls', [...pems, 'clients=allow'], required);
    await sees('relay lead one');
    expect(orders()[0]).toMatch(/^relay tls /);
    await seesMode('require');
    await eventually(
      'the session address',
      () => linesOf('sessions.log').join(),
      (all) => all === 'port 6000,lead one',
      deadline,
    );
    expect(send('tls', [], required).stderr).toContain('cannot be turned off');
  });

  it.each([[pems], [[...pems, 'clients=maybe']], [[...pems, 'authority_key=c2VjcmV0', 'clients=allow']]])(
    'is refused as %j, without quoting a key',
    (lines) => {
      const { status, stderr } = send('tls', lines);
      expect([status, existsSync(join(root, 'var/lib/pgraft-pooler/tls'))]).toEqual([1, false]);
      expect(stderr).toMatch(/^pgraft-pooler: (?!.*c2VjcmV0).*give certificate, key/);
    },
  );
});

describe('access rules', () => {
  const home = 'var/lib/pgraft-pooler';
  const rules = 'from=10.1.0.0/16\nrefuse="a ""b"""\nend\n';
  const send = (input: string) =>
    spawnSync('bash', [script, 'access'], { env: environment(), input, timeout: deadline }).status;
  const hostLines = () => linesOf(`${home}/hba.conf`).filter((line) => line.startsWith('host all,replication'));
  async function admitted(): Promise<string[]> {
    says('one', 'primary');
    const lines = await eventually(
      'a route',
      () => linesOf('sessions.log'),
      (all) => all.includes('lead one'),
      deadline,
    );
    return lines.slice(0, lines.indexOf('lead one'));
  }

  it('are in force before a client is led to a server, and are not replaced by a part of others', async () => {
    expect([send(rules), send('from=0.0.0.0/0\n')]).toEqual([0, 1]);
    await start('primary');
    expect(await admitted()).toEqual(['allow 127.0.0.1/32', 'allow 10.1.0.0/16', 'restrict']);
    expect(linesOf(`${home}/pgbouncer.ini`)).toContain('auth_type = hba');
    expect(hostLines()).toEqual([
      'host all,replication "a ""b""" all reject',
      'host all,replication all 10.1.0.0/16 scram-sha-256',
      'host all,replication all all reject',
    ]);
  });

  it('admit no client if their file was cut short', async () => {
    writeFileSync(join(root, home, 'access'), rules.slice(0, 17));
    await start('primary');
    expect(await admitted()).toEqual(['allow 127.0.0.1/32', 'restrict']);
    expect(hostLines()).toEqual(['host all,replication all all reject']);
  });
});

describe('peers', () => {
  const home = 'var/lib/pgraft-pooler';
  const run = (command: string, input: string) =>
    spawnSync('bash', [script, command], { env: environment(), input, timeout: deadline }).status;
  const settings = () => linesOf(`${home}/pgbouncer.ini`).filter((line) => /^(peer_id|\d) = /.test(line));
  const throughRelay = (id: number) => `${id} = host=${root}/${home} port=5432 pool_size=1000`;

  it('are known from the start, are reached through the relay, and change with the next configuration', async () => {
    expect(run('peers', 'self=2\npeer=1 192.0.2.1 6432\n')).toBe(0);
    await start('primary');
    expect(settings()).toEqual([throughRelay(1), 'peer_id = 2']);
    await sees('relay peer 1 192.0.2.1 6432');
    expect(run('peers', 'self=2\npeer=9 192.0.2.9 6432\n')).toBe(0);
    expect(run('configure', 'password=a\nserver=one\n')).toBe(0);
    await seesLifetime(3600);
    expect(settings()).toEqual([throughRelay(9), 'peer_id = 2']);
    await sees('relay peer 9 192.0.2.9 6432');
  });

  it.each(['', 'self=0', 'peer=1 192.0.2.1 6432', 'self=2\npeer=1 db1 6432', 'self=2\npeer=1 192.0.2.1'])(
    'are not stored from %j',
    (input) => {
      expect([run('peers', input), existsSync(join(root, home, 'peers'))]).toEqual([1, false]);
    },
  );
});
