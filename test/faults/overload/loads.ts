/** More work than a server can do. */
import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { tooManyConnections } from '../../../scripts/access/patience.js';
import { codeOf } from '../../../scripts/lib/errors.js';
import { eventually } from '../../support/eventually.js';
import { docker, mustRun } from '../../support/shell.js';
import { application, superuser, type FaultCluster, type FaultServer } from '../fault-cluster.js';
import type { Fault } from '../fault.js';

const deadline = 120_000;

/**
 * Repeats `script` in the server's container, with a low priority: real clients take no time from its processors.
 *
 * @param isInForce whether the server is overloaded by now
 */
function clients(what: string, server: FaultServer, script: string, isInForce: () => Promise<boolean>): Fault {
  // timeout leads a process group, and passes a signal on to all of it
  const loop = `echo $$ >/tmp/clients.pid; exec nice timeout 3600 sh -c 'while :; do eval "$0"; sleep 0.1; done' "$0"`;
  return {
    what,
    inject: async () => {
      const login = [`PGPASSWORD=${application.password}`, 'PGHOST=127.0.0.1', 'PGUSER=app', 'PGDATABASE=app'];
      const variables = login.flatMap((variable) => ['--env', variable]);
      await docker('exec', '--detach', ...variables, server.container, 'sh', '-c', loop, script);
      await eventually(what, isInForce, (is) => is, deadline, 1_000);
    },
    heal: async () => {
      await server.exec('sh', '-c', 'kill "$(cat /tmp/clients.pid)"');
    },
  };
}

async function processes(server: FaultServer, title: string): Promise<number> {
  return Number(await server.exec('sh', '-c', 'pgrep --count --full "$0" || true', `^postgres: .*${title}`));
}

/** The tables of pgbench. */
export async function prepareTables(server: FaultServer): Promise<void> {
  const login = [`PGPASSWORD=${application.password}`, 'PGHOST=127.0.0.1'];
  await server.exec('env', ...login, 'pgbench', '--initialize', '--scale', '2', '--username', 'app', 'app');
}

/** @param count they update, read and insert without a pause */
export function busySessions(server: FaultServer, count: number): Fault {
  const script = `pgbench --no-vacuum --builtin simple-update --client ${count} --jobs 8 --time 3600`;
  const areThere = async () => (await processes(server, 'app app ')) >= count;
  return clients(`${count} busy sessions on ${server.name}`, server, script, areThere);
}

/** More clients than the server has connections log in, and come again when they are refused or done. */
export function connectionStorm(server: FaultServer, count: number): Fault {
  let rages = true;
  let refusals = 0;
  let ended: Promise<unknown> = Promise.resolve();
  const client = async () => {
    while (rages) {
      // without a timeout: hundreds of logins at once would all run into it, and none would reach the server's limit
      const session = new pg.Client({ ...server.endpoint, ...application }).on('error', () => undefined);
      try {
        await session.connect();
        await session.query('SELECT pg_sleep(5)');
      } catch (error) {
        if (codeOf(error) === tooManyConnections) refusals += 1;
        await sleep(100);
      }
      await session.end();
    }
  };
  const what = `a storm of connections on ${server.name}`;
  return {
    what,
    inject: async () => {
      ended = Promise.all(Array.from({ length: count }, client));
      await eventually(what, () => refusals, Boolean, deadline);
    },
    heal: async () => {
      rages = false;
      await ended;
    },
  };
}

/** Superusers take every connection, the reserved ones too, and each that becomes free. */
export function noFreeConnection(server: FaultServer): Fault {
  const sessions: pg.Client[] = [];
  let holds = true;
  let refusals = 0;
  let ended = Promise.resolve();
  const take = async () => {
    while (holds) {
      const session = new pg.Client({ ...server.endpoint, ...superuser }).on('error', () => undefined);
      try {
        await session.connect();
        sessions.push(session);
      } catch (error) {
        if (codeOf(error) === tooManyConnections) refusals += 1;
        await sleep(100);
      }
    }
  };
  const what = `no free connection on ${server.name}`;
  return {
    what,
    inject: async () => {
      ended = take();
      await eventually(what, () => refusals >= 3, Boolean, deadline);
    },
    heal: async () => {
      holds = false;
      await ended;
      await Promise.all(sessions.map(async (session) => session.end()));
    },
  };
}

/** Runs a query that needs more memory than the container may have. @returns once the kernel has killed it */
export async function exhaustMemory(server: FaultServer): Promise<void> {
  const since = new Date();
  await docker('update', '--memory', '400m', '--memory-swap', '400m', server.container);
  const hog = "SELECT cardinality(array_agg(repeat('x', 1000000) || i)) FROM generate_series(1, 900) i";
  await server.query(hog, [], superuser, deadline).catch(() => undefined);
  const log = async () => server.log(since);
  await eventually('a kill for memory', log, (text) => text.includes('terminated by signal 9'), deadline);
  await docker('update', '--memory', '4g', '--memory-swap', '4g', server.container);
}

/** Options of `docker run` for servers that slowSyncs() can slow down. @param directory takes a library */
export async function withSlowableSyncs(directory: string): Promise<string[]> {
  const library = join(directory, 'slow-syncs.so');
  await mustRun('gcc', ['-shared', '-fPIC', '-O1', '-o', library, join(import.meta.dirname, 'slow-syncs.c')]);
  chmodSync(library, 0o755);
  return ['--volume', `${library}:/opt/slow-syncs.so:ro`, '--env', 'LD_PRELOAD=/opt/slow-syncs.so'];
}

/** Each sync on each server takes 500 ms, and some sessions write. */
export function slowSyncs({ servers }: FaultCluster, primary: FaultServer): Fault {
  const writers = busySessions(primary, 8);
  const onAll = async (...command: string[]) => Promise.all(servers.map(async (server) => server.exec(...command)));
  return {
    what: 'syncs that take 500 ms',
    inject: async () => {
      await writers.inject();
      await onAll('touch', '/tmp/slow-syncs');
      const begun = performance.now();
      await primary.query('INSERT INTO pgbench_history DEFAULT VALUES', [], application, deadline);
      if (performance.now() - begun < 1_000) throw new Error('a commit has not waited for two slow syncs');
    },
    heal: async () => {
      await onAll('rm', '--force', '/tmp/slow-syncs');
      await writers.heal();
    },
  };
}
