import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Outcome } from '../../../../scripts/lib/shell.js';
import { containersOf, readContainers, type Exporter, type Pooler } from '../../../../scripts/access/docker.js';
import { problemsOf } from '../../../../scripts/status/health.js';
import { remarksOf } from '../../../../scripts/status/remarks.js';
import {
  brokenCompanions,
  exporterLine,
  poolerLines,
  readExporter,
  readPoolers,
} from '../../../../scripts/status/sidecars.js';
import { failed, fakeDocker, healthyView, ok } from '../fakes.js';
import { openEngines } from '../../../../scripts/access/engines.js';

const pooler = (changes: Partial<Pooler> = {}): Pooler => ({
  container: 'pgraft-rw',
  leads: 'primary',
  status: 'running',
  postgres: { host: '127.0.0.1', port: 6432 },
  addresses: ['172.18.0.9'],
  connections: 20,
  ...changes,
});

async function read(poolers: readonly Pooler[], answer: Outcome) {
  return readPoolers({ ...fakeDocker([], () => answer), ...openEngines() }, { poolers }, 1_000);
}

const repair = (container: string) => `npm start configures it again, and docker logs ${container} tells more`;

async function listen(server: Server) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
}

const password = 'its-password';
const leading = (hosts: string, held = 'no') => ok(`target=${hosts}\nheld=${held}\n*:*:*:pgraft_pooler:${password}\n`);

const message = (type: string, body: string) => `${type}\0\0\0${String.fromCharCode(body.length + 4)}${body}`;
const fatal = (text: string) => message('E', `SFATAL\0M${text}\0\0`);
const ready = message('Z', 'I');

/** Speaks PostgreSQL's protocol. It asks for the password; the arguments are its answers to that and to a query. */
function address({ atLogin = message('R', '\0\0\0\0') + ready, atQuery = ready } = {}): Server {
  return createServer((socket) =>
    socket.on('data', (data) => {
      const text = data.toString('latin1');
      if (text.startsWith('\0')) socket.write(message('R', '\0\0\0\x03'));
      if (text.startsWith('p')) socket.write(text.endsWith(`${password}\0`) ? atLogin : fatal('wrong password'));
      if (text.startsWith('Q')) socket.write(atQuery);
    }),
  );
}

describe('the poolers on the status page', () => {
  it('are not there when there are none', async () => {
    expect(await read([], ok())).toBeUndefined();
  });

  it('say where they lead', async () => {
    const postgres = await listen(address());
    const reads = pooler({ container: 'pgraft-ro', leads: 'standby', postgres });
    const views = await read([pooler({ postgres }), reads], leading('pgraft-replica1 pgraft-replica2'));
    expect(poolerLines(views ?? [])).toEqual([
      `pgraft-rw : port ${postgres.port} for writes, leads to pgraft-replica1, pgraft-replica2`,
      `pgraft-ro : port ${postgres.port} for reads, leads to pgraft-replica1, pgraft-replica2`,
    ]);
    expect(problemsOf({ ...healthyView(3), poolers: views })).toEqual([]);
    expect(JSON.stringify(views)).not.toContain(password);
  });

  it('say that clients wait while there is no server for them', async () => {
    const [line] = poolerLines((await read([pooler()], ok('target=\nheld=no\n'))) ?? []);
    expect(line).toBe('pgraft-rw : port 6432 for writes, clients wait for a server');
  });

  it.each([
    [
      pooler({ status: 'exited', session: { host: '127.0.0.1', port: 6777 } }),
      ok(),
      'pgraft-rw: the container is exited; npm start starts it',
    ],
    [pooler({ offNetwork: true }), ok(), "pgraft-rw: cut off from the cluster's network; npm start connects it again"],
    [
      pooler({ lostNetwork: true }),
      ok(),
      'pgraft-rw: its network was removed; npm start recreates the network and the container',
    ],
    [pooler(), failed('it does not run'), `pgraft-rw: it does not run; ${repair('pgraft-rw')}`],
    [pooler({ status: 'paused' }), ok(), 'pgraft-rw: the container is paused; docker unpause pgraft-rw brings it back'],
    [pooler(), ok('target=\nheld=no\n'), `pgraft-rw: it finds no server; ${repair('pgraft-rw')}`],
    [
      pooler({ status: 'exited', startError: 'bind: cannot assign requested address' }),
      ok(),
      expect.stringMatching(/could not start it: bind: cannot assign requested address.*net\.ipv4\.ip_nonlocal_bind=1/),
    ],
  ])('make a cluster unhealthy when nobody gets in', async (one, answer, problem) => {
    expect(problemsOf({ ...healthyView(3), poolers: await read([one], answer) })).toEqual([problem]);
  });

  it.each([
    ['SASL authentication failed', () => address({ atLogin: fatal('SASL authentication failed') })],
    ['server conn crashed?', () => address({ atQuery: fatal('server conn crashed?') })],
    ['server login has been failing', () => address({ atQuery: fatal('server login has been failing') })],
    ['the pooler did not answer within 1000 ms', () => createServer((socket) => socket.resume())],
  ])('make it unhealthy when they know the primary and let nobody log in: %s', async (why, server) => {
    const poolers = await read([pooler({ postgres: await listen(server()) })], leading('pgraft-primary'));
    const problem = `pgraft-rw: clients cannot log in: ${why}; ${repair('pgraft-rw')}`;
    expect(problemsOf({ ...healthyView(3), poolers })).toEqual([problem]);
  });

  it('show the session address, and make it unhealthy when only that one lets nobody log in', async () => {
    const [postgres, refusing] = [await listen(address()), await listen(address({ atLogin: fatal('too many') }))];
    const working = await read([pooler({ postgres, session: postgres })], leading('pgraft-primary'));
    expect(poolerLines(working ?? [])[0]).toBe(
      `pgraft-rw : port ${postgres.port} for sessions, leads to pgraft-primary`,
    );
    const poolers = await read([pooler({ postgres, session: refusing })], leading('pgraft-primary'));
    const problem = `clients of the session address cannot log in: too many; ${repair('pgraft-rw')}`;
    expect(poolerLines(poolers ?? [])).toEqual([
      `pgraft-rw : port ${refusing.port} for sessions, ${problem}`,
      `pgraft-rw : port ${postgres.port} for writes, leads to pgraft-primary`,
    ]);
    expect(problemsOf({ ...healthyView(3), poolers })).toEqual([`pgraft-rw: ${problem}`]);
  });

  it.each([
    'sorry, too many clients already',
    'server login has been failing, cached error: remaining connection slots are reserved',
  ])('name a full server, which no repair of theirs helps: %s', async (why) => {
    const postgres = await listen(address({ atLogin: fatal(why) }));
    const poolers = await read([pooler({ postgres, session: postgres })], leading('pgraft-primary'));
    const view = { ...healthyView(3), poolers };
    expect(problemsOf(view)).toEqual([expect.stringMatching(/^pgraft-rw: the server is full.*max_connections$/)]);
    expect(brokenCompanions(view)).toEqual([]);
  });

  it('are not blamed for an error that PgBouncer remembers from an earlier login', async () => {
    const servers = [address({ atQuery: fatal('server login has been failing') }), address()];
    const postgres = await listen(createServer((socket) => servers.shift()?.emit('connection', socket)));
    const poolers = await read([pooler({ postgres })], leading('pgraft-primary'));
    expect(problemsOf({ ...healthyView(3), poolers })).toEqual([]);
  });

  it.each([leading('pgraft-primary', 'yes'), leading('pgraft-replica1')])(
    'are not blamed for a login that met a switchover: %j',
    async (after) => {
      const postgres = await listen(createServer((socket) => socket.destroy()));
      const states = [leading('pgraft-primary')];
      const docker = { ...fakeDocker([], () => states.shift() ?? after), ...openEngines() };
      const poolers = await readPoolers(docker, { poolers: [pooler({ postgres })] }, 1_000);
      expect(problemsOf({ ...healthyView(3), poolers })).toEqual([]);
    },
  );

  it('are not tried while they hold clients', async () => {
    const postgres = await listen(createServer((socket) => socket.destroy()));
    const poolers = await read([pooler({ postgres })], ok('target=pgraft-primary\nheld=yes\n'));
    expect(problemsOf({ ...healthyView(3), poolers })).toEqual([]);
  });
});

const exporter = { container: 'pgraft-exporter', status: 'running', host: '127.0.0.1', port: 9187 };

describe('the exporter on the status page', () => {
  const answering = (status: number, body: string) =>
    createHttpServer((request, response) => {
      response.writeHead(request.url === '/probe?target=pgraft-primary' ? status : 500).end(body);
    });
  async function statusWith(changes: Partial<Exporter>) {
    const read = await readExporter(openEngines(), { exporter: { ...exporter, ...changes } }, healthyView(3));
    const view = { ...healthyView(3), exporter: read };
    return { line: read && exporterLine(read), remarks: remarksOf(view), problems: problemsOf(view) };
  }

  it('says where Prometheus finds it', async () => {
    const { port } = await listen(answering(200, '# HELP pg_up\npg_up 1\n'));
    const line = `pgraft-exporter : port ${port}, metrics for Prometheus`;
    expect(await statusWith({ port })).toEqual({ line, remarks: [], problems: [] });
  });

  it('is worth a remark when it does not run: the cluster is healthy without it', async () => {
    const remarks = ['pgraft-exporter: the container is exited; npm start starts it'];
    expect(await statusWith({ status: 'exited' })).toMatchObject({ remarks, problems: [] });
  });

  it.each([
    ['it cannot log in to pgraft-primary', () => answering(200, 'pg_up 0\n')],
    ['/probe?target=pgraft-primary is answered with status 404', () => answering(404, '')],
    ['socket hang up', () => createServer((socket) => socket.once('data', () => socket.end()))],
  ])('is not listed as working when it runs and gives no metrics: %s', async (why, server) => {
    const { port } = await listen(server());
    const problem = `Prometheus gets no metrics: ${why}; ${repair('pgraft-exporter')}`;
    const [line, remarks] = [`pgraft-exporter : port ${port}, ${problem}`, [`pgraft-exporter: ${problem}`]];
    expect(await statusWith({ port })).toEqual({ line, remarks, problems: [] });
  });
});

it('an exporter without its network is not blamed on a firewall', async () => {
  const view = await readExporter(openEngines(), { exporter: { ...exporter, offNetwork: true } }, healthyView(3));
  expect(view?.problem).toBe("cut off from the cluster's network; npm start connects it again");
});

describe('what docker inspect says', () => {
  it('tells the exporter from the servers', () => {
    const inspected = (name: string, label: string, port: number) => ({
      Id: name,
      Name: `/${name}`,
      State: { Status: 'running', StartedAt: '', FinishedAt: '' },
      Config: { Labels: { 'pgraft.cluster': 'pgraft', [label]: '1' } },
      HostConfig: { PortBindings: { [`${port}/tcp`]: [{ HostIp: '127.0.0.1', HostPort: `${port}` }] } },
      NetworkSettings: { Networks: { 'pgraft-network': {} } },
    });
    const found = readContainers(
      [inspected('pgraft-exporter', 'pgraft.exporter', 9187), inspected('pgraft-primary', 'pgraft.node', 5432)],
      new Map([['pgraft-network', 'id']]),
    );
    expect(found.exporter).toEqual(exporter);
    expect(containersOf(found).map(({ container }) => container)).toEqual(['pgraft-primary', 'pgraft-exporter']);
  });
});
