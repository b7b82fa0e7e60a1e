/** What becomes of a request when the engine fails. test/cluster/engine.test.ts compares the answers with docker's. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { UnreachableError } from '../../../../scripts/access/docker-errors.js';
import { Engine } from '../../../../scripts/access/engine.js';
import type { RunOptions, Transport } from '../../../../scripts/access/transport.js';
import { runTerraform } from '../../../../scripts/app/run-terraform.js';
import { withCancellation } from '../../../../scripts/lib/cancellation.js';

const upgraded = 'HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n';
const deadline = 30_000;

let directory: string;
let server: Server;
let engine: Engine;
/** By path. Any other gets status 500. */
let answers: Record<string, object | 'silence'>;
let onStart: (socket: Duplex) => void;
let connections: Duplex[];
/** What was left to docker, which says that it cannot connect. */
let ofDocker: string[];

function frame(stream: 1 | 2, bytes: Buffer): Buffer {
  const header = Buffer.from([stream, 0, 0, 0, 0, 0, 0, 0]);
  header.writeUInt32BE(bytes.length, 4);
  return Buffer.concat([header, bytes]);
}

const exec = async (options: Partial<RunOptions> = {}) => engine.exec('server', ['work'], { deadline, ...options });

/** The command prints `bytes` once its input has ended. */
function printing(...bytes: Buffer[]): void {
  onStart = (socket) => {
    socket.write(upgraded);
    socket.resume().once('end', () => socket.end(Buffer.concat(bytes)));
  };
}

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'pgraft-api-'));
  [connections, ofDocker] = [[], []];
  answers = {
    '/volumes': { Volumes: [{ Name: 'data' }] },
    '/containers/server/exec': { Id: 'one' },
    '/exec/one/json': { Running: false, ExitCode: 0 },
  };
  server = createServer(({ url = '' }, response) => {
    const answer = answers[url.replace(/\?.*/, '')];
    if (answer !== 'silence') response.writeHead(answer === undefined ? 500 : 200).end(JSON.stringify(answer ?? {}));
  });
  server.on('connection', (socket) => connections.push(socket.on('error', () => undefined)));
  server.on('upgrade', (_, socket) => {
    onStart(socket);
  });
  await once(server.listen(join(directory, 'socket')), 'listening');
  const run: Transport['run'] = async (args) => {
    ofDocker.push(args.slice(0, 1).join());
    const stderr = 'Cannot connect to the Docker daemon';
    return Promise.resolve({ exitCode: 1, signal: null, stdout: '', stderr, duration: 0 });
  };
  const apiSocket = async () => Promise.resolve(join(directory, 'socket'));
  engine = new Engine('Docker', { run, spawn: vi.fn(), connect: vi.fn(), apiSocket });
});

afterEach(() => {
  vi.useRealTimers();
  server.close();
  for (const socket of connections) socket.destroy();
  rmSync(directory, { recursive: true });
});

describe('a query', () => {
  it('takes no process, and no new connection', async () => {
    expect([await engine.volumeNames({}), await engine.volumeNames({})]).toEqual([['data'], ['data']]);
    expect([ofDocker, connections.length]).toEqual([[], 1]);
  });

  it.each([
    ['an error', () => (answers = {})],
    ['an answer of another form', () => (answers = { '/volumes': {} })],
    ['an engine that is gone', () => server.close()],
  ])('is left to docker after %s, and is never an empty list', async (_, fail) => {
    fail();
    await expect(engine.volumeNames({})).rejects.toThrow(UnreachableError);
    expect(ofDocker).toEqual(['volume']);
  });

  it('ends at its deadline, and is not repeated', async () => {
    answers['/volumes'] = 'silence';
    vi.useFakeTimers({ toFake: ['setTimeout'] });
    const refused = expect(engine.volumeNames({})).rejects.toThrow('Docker does not answer: a request took longer');
    await once(server, 'request');
    vi.advanceTimersByTime(10_000);
    await refused;
    expect(ofDocker).toEqual([]);
  });

  it('is left to docker while this process outlives Ctrl-C', async () => {
    const signals = { on: vi.fn(), off: vi.fn() };
    await expect(withCancellation(async () => engine.volumeNames({}), signals)).rejects.toThrow(UnreachableError);
    expect(await engine.volumeNames({})).toEqual(['data']);
  });

  it('is sent to the engine while Terraform plans', async () => {
    const stack = { name: 'cluster', directory, clusters: [], warnings: [] };
    const planning = runTerraform(['plan'], { terraform: 'true', stack, env: process.env, stopsGracefully: true });
    const [names] = await Promise.all([engine.volumeNames({}), planning]);
    expect(names).toEqual(['data']);
  });
});

describe('a command in a container', () => {
  const text = Buffer.from('größe');

  it('has its output whole, although a character is split between two pieces', async () => {
    printing(frame(1, text.subarray(0, 3)), frame(2, Buffer.from('why')), frame(1, text.subarray(3)));
    answers['/exec/one/json'] = { Running: false, ExitCode: 3 };
    expect(await exec()).toEqual({ ok: false, stdout: 'größe', problem: 'why' });
    expect(ofDocker).toEqual([]);
  });

  it.each([
    ['to create it', () => (answers = {})],
    ['to start it', () => (onStart = (socket) => socket.end('HTTP/1.1 409 Conflict\r\nContent-Length: 0\r\n\r\n'))],
  ])('is left to docker if the engine refuses %s', async (_, refuse) => {
    refuse();
    await expect(exec()).rejects.toThrow(UnreachableError);
    expect(ofDocker).toEqual(['exec']);
  });

  it.each([
    ['the connection ends at its start', () => (onStart = (socket) => socket.destroy())],
    [
      'its output ends within a piece',
      () => {
        printing(frame(1, text).subarray(0, -1));
      },
    ],
    ['it still runs when its output ends', () => (answers['/exec/one/json'] = { Running: true, ExitCode: 0 })],
    ['it has no status', () => (answers['/exec/one/json'] = { Running: false, ExitCode: null })],
    ['the engine does not tell its status', () => (answers = { '/containers/server/exec': { Id: 'one' } })],
  ])('has not succeeded, and never runs twice, if %s', async (_, fail) => {
    printing(frame(1, text));
    fail();
    await expect(exec()).rejects.toThrow(UnreachableError);
    expect(ofDocker).toEqual(['version']);
  });

  it('has its own error, although it leaves more input unread than a socket holds', async () => {
    // the engine stops reading, and closes only its sending half
    onStart = (socket) => socket.pause().end(Buffer.concat([Buffer.from(upgraded), frame(2, Buffer.from('why'))]));
    answers['/exec/one/json'] = { Running: false, ExitCode: 3 };
    const outcome = await exec({ input: 'x'.repeat(4_000_000), deadline: 4_000 });
    expect(outcome).toEqual({ ok: false, stdout: '', problem: 'why' });
  });

  it('is unanswered at its deadline, and when its caller gives up', async () => {
    onStart = (socket) => socket.write(upgraded);
    expect(await exec({ deadline: 100 })).toMatchObject({ ok: false, timedOut: true, failure: 'unanswered' });
    const caller = new AbortController();
    onStart = () => {
      caller.abort();
    };
    expect(await exec({ end: caller.signal })).toMatchObject({ ok: false, failure: 'unanswered' });
    expect(ofDocker).toEqual([]);
  });
});
