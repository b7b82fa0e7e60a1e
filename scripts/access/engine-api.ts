/**
 * The frequent requests, sent straight to the Engine API on a Unix socket (decision 0045). The paths name no version,
 * because there is none that all supported engines accept.
 */
import { setMaxListeners } from 'node:events';
import { Agent, request, type IncomingMessage, type RequestOptions } from 'node:http';
import { connect, type Socket } from 'node:net';
import { json } from 'node:stream/consumers';
import * as z from 'zod';
import type { Ended } from '../lib/shell.js';
import { unknownExitCode } from './docker-errors.js';
import {
  ownName,
  pickLabels,
  type Filters,
  type ImageStep,
  type LabelNames,
  type Listed,
  type ListedContainer,
} from './engine-lists.js';
import type { RunOptions } from './transport.js';

/** How a command in a container has ended. */
type Exit = Pick<Ended, 'exitCode' | 'stdout' | 'stderr'>;

export interface Attempt<T> {
  /** Undefined if the request has failed. It has changed nothing then, unless it was stopped. */
  readonly answer: T | undefined;
  /** Its deadline or its caller has ended it. */
  readonly isStopped: boolean;
  /** Milliseconds; exactly the deadline if that has ended it. */
  readonly duration: number;
}

/** Over SSH each new connection takes a round trip. Those that are idle do not keep the process alive. */
const agent = new Agent({ keepAlive: true });

const Labels = z.record(z.string(), z.string()).nullish();
const containerList = z.array(
  z.object({ Id: z.string(), Names: z.array(z.string()), State: z.string(), Image: z.string(), Labels }),
);
const volumeList = z.object({ Volumes: z.array(z.object({ Name: z.string(), Labels })).nullable() });
const networkList = z.array(z.object({ Id: z.string(), Name: z.string(), Labels }));
const history = z.array(z.object({ Created: z.number(), CreatedBy: z.string() }));
const created = z.object({ Id: z.string() });
const exited = z.object({ Running: z.literal(false), ExitCode: z.int() });
const headers = { 'Content-Type': 'application/json' };

/** In the stream of a command, each piece of output has a header with its stream and its length. */
const frame = { header: 8, lengthAt: 4, stdout: 1 };

const late = new Error('the deadline has passed');

/** Makes `request` to the engine at `socketPath`, and ends it at the deadline. */
export async function attempt<T>(
  socketPath: string,
  { deadline, end }: Pick<RunOptions, 'deadline' | 'end'>,
  request: (api: EngineApi) => Promise<T>,
): Promise<Attempt<T>> {
  const begin = performance.now();
  const ending = new AbortController();
  // each request listens, and an inspection makes one for each container
  setMaxListeners(0, ending.signal);
  const stop = () => {
    ending.abort();
  };
  const timer = setTimeout(() => {
    ending.abort(late);
  }, deadline);
  end?.addEventListener('abort', stop);
  const answer = await request(new EngineApi(socketPath, ending.signal)).catch(() => undefined);
  clearTimeout(timer);
  end?.removeEventListener('abort', stop);
  const isStopped = ending.signal.aborted;
  // an inspection may still be waiting for its other containers
  if (answer === undefined) stop();
  return { answer, isStopped, duration: ending.signal.reason === late ? deadline : performance.now() - begin };
}

/** Each method throws unless the engine answers with success, and in the expected form. */
export class EngineApi {
  /** @param end closes the connections of the requests that are under way */
  constructor(
    private readonly socketPath: string,
    private readonly end: AbortSignal,
  ) {}

  async containers<Key extends string>(filters: Filters, names: LabelNames<Key>): Promise<ListedContainer<Key>[]> {
    return containerList.parse(await this.#get(`/containers/json?all=1&${queryOf(filters)}`)).map((one) => ({
      name: ownName(one.Names.map((name) => name.slice(1))),
      id: one.Id,
      labels: pickLabels(names, (name) => one.Labels?.[name]),
      state: one.State,
      image: one.Image,
    }));
  }

  async volumes<Key extends string>(filters: Filters, names: LabelNames<Key>): Promise<Listed<Key>[]> {
    return (volumeList.parse(await this.#get(`/volumes?${queryOf(filters)}`)).Volumes ?? [])
      .map((one) => ({ name: one.Name, id: one.Name, labels: pickLabels(names, (name) => one.Labels?.[name]) }))
      .sort(byName);
  }

  async networks<Key extends string>(filters: Filters, names: LabelNames<Key>): Promise<Listed<Key>[]> {
    return networkList
      .parse(await this.#get(`/networks?${queryOf(filters)}`))
      .map((one) => ({ name: one.Name, id: one.Id, labels: pickLabels(names, (name) => one.Labels?.[name]) }))
      .sort(byName);
  }

  async inspectContainer(container: string): Promise<unknown> {
    return this.#get(`/containers/${encodeURIComponent(container)}/json`);
  }

  async inspectImage(tag: string): Promise<unknown> {
    return this.#get(`/images/${encodeURIComponent(tag)}/json`);
  }

  async imageHistory(image: string): Promise<ImageStep[]> {
    const steps = history.parse(await this.#get(`/images/${encodeURIComponent(image)}/history`));
    // docker prints a tab as a space
    return steps.map(({ Created, CreatedBy }) => ({ time: Created * 1000, command: CreatedBy.replaceAll('\t', ' ') }));
  }

  async info(): Promise<unknown> {
    return this.#get('/info');
  }

  /** As `docker exec --interactive`. @throws Error only if the command has certainly not begun */
  async exec(container: string, command: readonly string[], input: string): Promise<Exit> {
    // the command takes a connection for itself, which is opened meanwhile
    const socket = connect({ path: this.socketPath, signal: this.end }).on('error', () => undefined);
    try {
      const path = `/containers/${encodeURIComponent(container)}/exec`;
      const body = { AttachStdin: true, AttachStdout: true, AttachStderr: true, Cmd: command };
      const { Id } = created.parse(await this.#ask({ path, method: 'POST' }, body));
      if (socket.destroyed) throw new Error('the engine has closed the connection');
      const { bytes, isWhole } = await converse(socket, Id, input);
      const output = split(bytes);
      const status = exited.safeParse(await this.#get(`/exec/${Id}/json`).catch(() => undefined)).data?.ExitCode;
      // a command that fails may leave its input unread, which can reset the connection
      if (status !== undefined && output !== undefined && (isWhole || status !== 0))
        return { exitCode: status, ...output };
      return { exitCode: unknownExitCode, stdout: output?.stdout ?? '', stderr: '' };
    } finally {
      socket.destroy();
    }
  }

  async #get(path: string): Promise<unknown> {
    return this.#ask({ path });
  }

  async #ask(options: RequestOptions, body?: object): Promise<unknown> {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request({ ...options, socketPath: this.socketPath, agent, headers, signal: this.end }, resolve)
        .on('error', reject)
        .end(body && JSON.stringify(body));
    });
    const [answer, status = 0] = [await json(response), response.statusCode];
    if (status !== 200 && status !== 201) throw new Error(`the engine has answered with status ${status}`);
    return answer;
  }
}

function queryOf(filters: Filters): string {
  const sets = Object.entries(filters).map(
    ([key, values]) => [key, Object.fromEntries(values.map((value) => [value, true]))] as const,
  );
  return `filters=${encodeURIComponent(JSON.stringify(Object.fromEntries(sets)))}`;
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return a.name < b.name ? -1 : 1;
}

/** Starts the command, sends its input, and reads until the connection closes. @throws Error if the engine refuses */
async function converse(socket: Socket, id: string, input: string): Promise<{ bytes: Buffer; isWhole: boolean }> {
  return new Promise((resolve, reject) => {
    const parts: Buffer[] = [];
    let isWhole = false;
    socket.once('close', () => {
      resolve({ bytes: Buffer.concat(parts), isWhole });
    });
    const upgrade = { ...headers, Connection: 'Upgrade', Upgrade: 'tcp' };
    request({ path: `/exec/${id}/start`, method: 'POST', headers: upgrade, createConnection: () => socket })
      .on('error', () => socket.destroy())
      .on('response', ({ statusCode = 0 }) => {
        if (statusCode >= 400 && statusCode < 500) reject(new Error(`the engine has refused with ${statusCode}`));
        socket.destroy();
      })
      .on('upgrade', (_response, _socket, first) => {
        parts.push(first);
        socket.on('data', (part: Buffer) => parts.push(part));
        socket.once('end', () => {
          isWhole = true;
          // the engine closes only its sending half, so input that the command has left unread would never be sent
          socket.destroy();
        });
        // even an empty write fails if the command has ended already
        if (input !== '') socket.write(input);
        socket.end();
      })
      .end(JSON.stringify({ Detach: false, Tty: false }));
  });
}

/** @returns undefined if the stream ends within a piece */
function split(bytes: Buffer): Omit<Exit, 'exitCode'> | undefined {
  const [stdout, stderr]: [Buffer[], Buffer[]] = [[], []];
  for (let at = 0; at < bytes.length;) {
    const from = at + frame.header;
    const to = from > bytes.length ? Infinity : from + bytes.readUInt32BE(at + frame.lengthAt);
    if (to > bytes.length) return undefined;
    (bytes[at] === frame.stdout ? stdout : stderr).push(bytes.subarray(from, to));
    at = to;
  }
  return { stdout: Buffer.concat(stdout).toString(), stderr: Buffer.concat(stderr).toString() };
}
