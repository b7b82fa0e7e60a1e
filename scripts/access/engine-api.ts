/** Requests to the Engine API on a Unix socket. The paths name no version, so every engine answers in its own. */
import { Agent, request, type IncomingMessage, type RequestOptions } from 'node:http';
import { connect, type Socket } from 'node:net';
import { json } from 'node:stream/consumers';
import * as z from 'zod';
import type { Ended } from '../lib/shell.js';
import { unknownExitCode } from './docker-errors.js';

/** What docker prints, and its status. */
export type Printed = Pick<Ended, 'exitCode' | 'stdout' | 'stderr'>;

/** Over SSH each new connection takes a round trip. Those that are idle do not keep the process alive. */
const agent = new Agent({ keepAlive: true });

const created = z.object({ Id: z.string() });
const exited = z.object({ Running: z.literal(false), ExitCode: z.int() });
const headers = { 'Content-Type': 'application/json' };

/** In the stream of a command, each piece of output has a header with its stream and its length. */
const frame = { header: 8, lengthAt: 4, stdout: 1 };

export class EngineApi {
  /** @param end closes the connections of the requests that are under way */
  constructor(
    private readonly socketPath: string,
    private readonly end: AbortSignal,
  ) {}

  /** @throws Error unless the engine answers with success */
  async get(path: string): Promise<unknown> {
    return this.#ask({ path });
  }

  /** As `docker exec --interactive`. @throws Error only if the command has certainly not begun */
  async exec(container: string, command: readonly string[], input: string): Promise<Printed> {
    // the command takes a connection for itself, which is opened meanwhile
    const socket = connect({ path: this.socketPath, signal: this.end }).on('error', () => undefined);
    try {
      const path = `/containers/${encodeURIComponent(container)}/exec`;
      const body = { AttachStdin: true, AttachStdout: true, AttachStderr: true, Cmd: command };
      const { Id } = created.parse(await this.#ask({ path, method: 'POST' }, body));
      if (socket.destroyed) throw new Error('the engine has closed the connection');
      const { bytes, isWhole } = await converse(socket, Id, input);
      const output = split(bytes);
      const status = exited.safeParse(await this.get(`/exec/${Id}/json`).catch(() => undefined)).data?.ExitCode;
      // a command that fails may leave its input unread, which resets the connection
      if (status !== undefined && output !== undefined && (isWhole || status !== 0))
        return { exitCode: status, ...output };
      return { exitCode: unknownExitCode, stdout: output?.stdout ?? '', stderr: '' };
    } finally {
      socket.destroy();
    }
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
        socket.on('data', (part: Buffer) => parts.push(part)).once('end', () => (isWhole = true));
        // even an empty write fails if the command has ended already
        if (input !== '') socket.write(input);
        socket.end();
      })
      .end(JSON.stringify({ Detach: false, Tty: false }));
  });
}

/** @returns undefined if the stream ends within a piece */
function split(bytes: Buffer): Omit<Printed, 'exitCode'> | undefined {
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
