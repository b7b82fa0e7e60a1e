/** The Docker engine of a FakeWorld. It starts no process and opens no connection. */
import type { ChildProcess } from 'node:child_process';
import { EventEmitter } from 'node:events';
import { Socket } from 'node:net';
import { PassThrough, Writable } from 'node:stream';
import { clusterLabel, definitionLabel, hostPorts, nodeLabel } from '../../../cluster/topology.js';
import { reportVariable } from '../../../cluster/report-replicas.js';
import { holderLabels } from '../../../scripts/access/protection.js';
import type { Transport } from '../../../scripts/access/transport.js';
import { partCommands, signalTest, type Part } from '../../../scripts/access/image/volume-reading.js';
import { systemClock } from '../../../scripts/lib/clock.js';
import { messageOf } from '../../../scripts/lib/errors.js';
import type { Ended } from '../../../scripts/lib/shell.js';
import { archiveIn, Failure, type FakeServer, type FakeSite } from './fake-site.js';
import { execute, infoOf, packages, passwords } from './fake-site-node.js';
import { decideUpgrade, takeStep } from './fake-site-upgrade.js';
import type { FakeWorld, Request } from './fake-world.js';

const silence = { exitCode: 126, stderr: 'OCI runtime failed' };

export function transportOf(world: FakeWorld): Transport {
  return {
    async run(args, { input = '' }) {
      await world.arrive();
      world.requests.push(requestOf(args));
      const usual = { exitCode: 0, signal: null, stdout: '', stderr: '', duration: 1 };
      try {
        const given = docker(world, args, input);
        return { ...usual, ...(typeof given === 'string' ? { stdout: given } : given) };
      } catch (error) {
        if (error instanceof Failure) return { ...usual, exitCode: 1, stderr: `pgraft-node: ${error.message}` };
        throw error;
      }
    },
    spawn(args) {
      if (args.at(-1) === 'session') return session(world, world.server(args[2]));
      if (args[0] === 'exec') return relayed(world, world.server(args[2]), args.slice(3));
      if (args.at(-1) === signalTest) return signalTester(world);
      return args.includes('--name') ? lock() : storeReader(world, args);
    },
    // it declines TLS; FakeWorld answers for pg
    connect() {
      const socket = new Socket();
      socket.write = () => {
        queueMicrotask(() => socket.emit('data', Buffer.from('N')));
        return true;
      };
      return socket;
    },
  };
}

function requestOf([verb, ...rest]: readonly string[]): Request {
  if (verb === 'exec') return { kind: 'command', server: rest[1] };
  return { kind: verb === 'run' ? 'container' : 'query' };
}

function inspect({ node, condition, site: { cluster } }: FakeServer) {
  const { id, container, postgresPort, reportReplica } = node;
  const Labels = {
    [clusterLabel]: cluster.prefix,
    [nodeLabel]: String(id),
    [definitionLabel]: cluster.definitions[id],
  };
  const since = '2026-01-02T03:04:05Z';
  return {
    Id: container,
    Name: `/${container}`,
    State: { Status: condition === 'stopped' ? 'exited' : 'running', StartedAt: since, FinishedAt: since },
    Config: { Image: cluster.server.image, Labels, Env: reportReplica ? [`${reportVariable}=yes`] : [] },
    HostConfig: { PortBindings: { '5432/tcp': [{ HostIp: '127.0.0.1', HostPort: String(postgresPort) }] } },
    NetworkSettings: { Networks: { [cluster.network]: { NetworkID: 'id' } } },
  };
}

function docker(world: FakeWorld, args: readonly string[], input: string): string | Partial<Ended> {
  const [verb, ...rest] = args;
  const after = (option: string) => args[args.indexOf(option) + 1] ?? '';
  if (verb === 'exec' && rest[1] === testerId) return world.signals.exec;
  if (verb === 'exec') {
    const server = world.server(rest[1]);
    if (server.condition === 'running' && / (ba)?sh$/.test(rest.join(' '))) return wholeReading(world, server, input);
    if (server.condition === 'running') return execute(world, server, rest.slice(2), input);
    if (server.condition === 'silent') return silence;
    const cause = server.condition === 'stopped' ? 'container it is not running' : 'No such container: it';
    return { exitCode: 1, stderr: `Error response from daemon: ${cause}` };
  }
  if (verb === 'start' || verb === 'stop') {
    for (const server of rest.map((name) => world.server(name)))
      world.change(server, `docker ${verb}`, () => (server.condition = verb === 'start' ? 'running' : 'stopped'));
    return '';
  }
  const listed = listing(world, args);
  if (listed !== undefined) return listed;
  if (verb === 'version' || verb === 'image' || verb === 'volume' || verb === 'network' || verb === 'tag') return '';
  if (verb === 'info') return JSON.stringify({ MemTotal: 2 ** 34, DockerRootDir: '/var/lib/docker', Name: 'played' });
  // so that no port of this machine is tried
  if (verb === 'ps' && after('--format').includes('{{.Ports}}')) return world.sites.map(publisher).join('\n');
  if (verb === 'ps' && !after('--filter').includes(holderLabels.prefix)) return '';
  if (verb === 'ps')
    return [...world.holders].map(([name, volume]) => `${name}\t${name}\t\t${volume}\t\trunning`).join('\n');
  if (verb === 'rm') {
    for (const name of rest) world.holders.delete(name);
    return '';
  }
  if (verb !== 'run') throw world.unknown(`docker ${args.join(' ')}`);
  if (args.includes('--detach')) {
    world.holders.set(after('--name'), /source=([^,]+)/.exec(after('--mount'))?.[1] ?? '');
    return '';
  }
  if (args.includes('rehearse')) return world.rehearse();
  if (['try-settings', 'try-backups', 'try-recovery'].some((trial) => args.includes(trial))) return '';
  if (after('--entrypoint') === 'ls') return world.filesOf18.join('\n');
  if (!args.includes('--volume')) return packages;
  const server = world.server(after('--volume').split(':')[0]);
  const program = args.includes('--entrypoint') ? after('--entrypoint') : 'pgraft-node';
  const command = args.slice(args.findIndex((arg) => arg.startsWith('postgres-pgraft:')) + 1);
  if (server.condition === 'silent') return silence;
  return command.length === 0
    ? wholeReading(world, server, input)
    : execute(world, server, [program, ...command], input);
}

/** The answers to the four commands of `docker.objects()`. */
function listing(world: FakeWorld, [kind, verb, ...rest]: readonly string[]): string | undefined {
  if (kind === 'container' && verb === 'inspect') return JSON.stringify(rest.map((id) => inspect(world.server(id))));
  const sites = world.sites.filter(({ isDestroyed }) => !isDestroyed);
  const servers = sites.flatMap((site) => (rest.includes(`label=${clusterLabel}=${site.prefix}`) ? site.servers : []));
  // other lists of containers ask for labels
  if (
    kind === 'ps' &&
    servers.length > 0 &&
    !rest.some((arg) => arg.includes('.Label') || arg === `label=${nodeLabel}`)
  )
    return servers
      .flatMap(({ node: { container }, condition }) => (condition === 'removed' ? [] : `${container}\t${container}`))
      .join('\n');
  if (verb !== 'ls') return undefined;
  if (kind === 'volume') return servers.map(({ node }) => node.volume).join('\n');
  if (kind !== 'network') return undefined;
  return sites.map(({ cluster, prefix }) => `${cluster.network}\tid\t${prefix}`).join('\n');
}

function wholeReading(world: FakeWorld, server: FakeServer, script: string): string {
  const separator = /printf '([^%']+)%s/.exec(script)?.[1] ?? '';
  const parts = [...script.matchAll(new RegExp(`^printf '(\\w+)${separator}'`, 'gm'))].map(([, part]) => part as Part);
  const answer = (part: Part) => {
    try {
      return [part, execute(world, server, partCommands()[part], ''), '0', ''];
    } catch (error) {
      if (error instanceof Failure) return [part, '', '1', `pgraft-node: ${error.message}`];
      throw error;
    }
  };
  return [...parts.flatMap(answer), ''].join(separator);
}

/** One row stands for all containers of the cluster. */
function publisher({ prefix, cluster }: FakeSite): string {
  const ports = hostPorts(cluster).map(({ port }) => `127.0.0.1:${port}->${port}/tcp`);
  return [`${prefix}-primary`, prefix, ports.join(', ')].join('\t');
}

function childOf(stdin: Writable, kill: () => void) {
  return Object.assign(new EventEmitter(), { stdin, stdout: new PassThrough(), stderr: new PassThrough(), kill });
}

/** The container that is the cluster's lock. */
function lock(): ChildProcess {
  const child = childOf(new PassThrough().resume(), () => undefined);
  child.stdin.on('finish', () => child.emit('close'));
  child.stdout.write('held\n');
  return child as unknown as ChildProcess;
}

const testerId = '5167a1';

/** The temporary container that tests a signal. */
function signalTester(world: FakeWorld): ChildProcess {
  world.requests.push({ kind: 'container' });
  const child = childOf(new PassThrough().resume(), () => undefined);
  child.stdin.on('finish', () => child.emit('close'));
  child.stdout.write(`${testerId} ${world.signals.container}\n`);
  return child as unknown as ChildProcess;
}

/** A temporary container that reads the backup store. */
function storeReader(world: FakeWorld, args: readonly string[]): ChildProcess {
  const read = (input: string) => {
    if (args.includes('list-passwords')) return Object.values(passwords);
    if (args.includes('list-archive')) return [infoOf(world.archive(archiveIn(input)))];
    return world.listStore(args.at(-1) ?? '');
  };
  const write = (input: Buffer) => {
    const { storeProblem } = world;
    child.stdout.end(storeProblem === undefined ? `${read(input.toString()).join('\n')}\n` : '');
    child.stderr.end(storeProblem === undefined ? '' : `pgraft-node: ${storeProblem}\n`);
    setImmediate(() => child.emit('close', storeProblem === undefined ? 0 : 1, null));
  };
  const child = childOf(new Writable({ write }), () => undefined);
  return child as unknown as ChildProcess;
}

/** One end of a relay. That of a sample takes a second for 10 MB. */
function relayed(world: FakeWorld, server: FakeServer, command: readonly string[]): ChildProcess {
  const close = (status: number, output: string, errors = '') => {
    if (child.stdout.writableEnded) return;
    child.stdout.end(output);
    child.stderr.end(errors);
    child.emit('close', status, null);
  };
  const child = childOf(new PassThrough().resume(), () => {
    close(1, '');
  });
  const play = async (step: string, output: string) => {
    try {
      await world.arrive();
      if (server.condition !== 'running') throw new Error('the connection has ended');
      if (command.includes('upgrade'))
        world.change(server, `upgrade ${step}`, () => takeStep(server, [step], () => undefined));
      else if (step === 'send') await systemClock.sleep(1_000);
      close(0, output);
    } catch (error) {
      close(1, '', messageOf(error));
    }
  };
  if (command[0] === 'sh') void play('send', command[3] ?? '');
  else child.stdin.on('finish', () => void play('receive', '10000000'));
  return child as unknown as ChildProcess;
}

/** `pgraft-node upgrade session`. */
function session(world: FakeWorld, server: FakeServer): ChildProcess {
  const close = () => {
    if (child.stdout.writableEnded) return;
    child.stdout.end();
    decideUpgrade(server, 'abandon');
    world.advance();
  };
  const archive = () => {
    if (server.archive !== undefined) world.archive(server.archive).end = server.wal;
  };
  const answer = async (words: readonly string[]) => {
    try {
      await world.arrive();
      if (child.stdout.writableEnded) return;
      const output = world.change(server, `session ${words[0] ?? ''}`, () => {
        if (server.condition !== 'running') throw new Error('the connection has ended');
        return takeStep(server, words, archive);
      });
      child.stdout.write(`ok ${output}\n`);
    } catch (error) {
      if (error instanceof Failure) child.stdout.write(`failed ${messageOf(error)}\n`);
      else close();
    }
  };
  const write = (input: Buffer, _encoding: string, done: () => void) => {
    const [line = ''] = input.toString().split('\n');
    if (line !== 'ping') void answer(line.split(' '));
    done();
  };
  const child = childOf(new Writable({ write }), close);
  return child as unknown as ChildProcess;
}
