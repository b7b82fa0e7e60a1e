/** What servers answer over HTTP, and the stream of their roles. */
import { connect } from 'node:net';
import { request, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import { eventually } from '../../support/eventually.js';
import { releasePorts, takePorts } from '../../support/ports.js';
import type { MoreOptions } from './server-group.js';

const firstPort = 17_995;
const lastPort = 18_060;
const answerDeadline = 5_000;

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** A server's role, as it reports it. */
export interface RoleEvent {
  readonly name: string;
  readonly node: number;
  readonly role: string;
  readonly writable: boolean;
  readonly term: number;
  readonly timeline: number;
}

/** Ports of this machine for the servers of a group, by node id. */
export class HealthPorts {
  private constructor(private readonly ports: readonly number[]) {}

  static async take(count: number): Promise<HealthPorts> {
    return new HealthPorts(await takePorts(firstPort, lastPort, count));
  }

  /** For ServerGroup.create(). */
  readonly publish: MoreOptions = (_, { id }) => ['--publish', `127.0.0.1:${this.of(id)}:8008`];

  of(id: number): number {
    const port = this.ports[id - 1];
    if (port === undefined) throw new Error(`no port was taken for node ${id}`);
    return port;
  }

  release(): void {
    releasePorts(this.ports);
  }
}

/** @throws Error when the connection fails, or there is no answer in time */
export function ask(port: number, path: string, method = 'GET', headers = {}): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const asked = request({ host: '127.0.0.1', port, path, method, headers, agent: false, timeout: answerDeadline });
    asked.on('timeout', () => asked.destroy(new Error(`no answer to ${method} ${path}`)));
    asked.on('error', reject);
    asked.on('response', (response) => {
      const parts: Buffer[] = [];
      response.on('data', (part: Buffer) => parts.push(part));
      response.on('error', reject);
      response.on('end', () => {
        const { statusCode = 0, headers } = response;
        resolve({ status: statusCode, headers, body: Buffer.concat(parts).toString() });
      });
    });
    asked.end();
  });
}

/** The status code; 0 if there is no response. */
export async function statusOf(port: number, path: string, method = 'GET'): Promise<number> {
  return ask(port, path, method).then(
    ({ status }) => status,
    () => 0,
  );
}

/** GET /events, for as long as the server lives. */
export class RoleStream {
  /** With the time at which each came, Unix time in milliseconds. */
  readonly events: (RoleEvent & { readonly at: number })[] = [];
  text = '';
  /** Unix time in milliseconds; Infinity while it lasts. */
  endedAt = Infinity;

  private constructor(private readonly response: IncomingMessage) {
    response.setEncoding('utf8');
    response.on('data', (part: string) => {
      this.take(part);
    });
    response.on('error', () => undefined); // it has ended, then
    response.on('close', () => {
      this.endedAt = Date.now();
    });
  }

  get ended(): boolean {
    return this.endedAt !== Infinity;
  }

  static open(port: number): Promise<RoleStream> {
    return new Promise((resolve, reject) => {
      const asked = request({ host: '127.0.0.1', port, path: '/events', agent: false });
      asked.on('error', reject);
      asked.on('response', (response) => {
        if (response.statusCode === 200) resolve(new RoleStream(response));
        else reject(new Error(`GET /events is answered with ${response.statusCode}`));
      });
      asked.end();
    });
  }

  private take(part: string): void {
    const at = Date.now();
    this.text += part;
    const reported = [...this.text.matchAll(/^data: (.*)\n\n/gm)].slice(this.events.length);
    for (const [, json = ''] of reported) this.events.push({ ...(JSON.parse(json) as RoleEvent), at });
  }

  get newest(): RoleEvent | undefined {
    return this.events.at(-1);
  }

  /** Wait until the newest event has all of `wanted`. */
  async shows(wanted: Partial<RoleEvent>, deadline: number): Promise<RoleEvent & { readonly at: number }> {
    const isWanted = (event: RoleEvent | undefined) =>
      event !== undefined && (Object.keys(wanted) as (keyof RoleEvent)[]).every((key) => event[key] === wanted[key]);
    await eventually(`the event ${JSON.stringify(wanted)}`, () => this.newest, isWanted, deadline, 20);
    const found = this.events.at(-1);
    if (found === undefined) throw new Error('accepted without an event');
    return found;
  }

  close(): void {
    this.response.destroy();
  }
}

/** A connection that says something, and then waits. */
export interface Held {
  received: string;
  ended: boolean;
}

/** Make `count` connections; each says `text`. */
export function holdOpen(port: number, count: number, text: string): Promise<Held[]> {
  const hold = () =>
    new Promise<Held>((resolve) => {
      const held: Held = { received: '', ended: false };
      const socket = connect({ host: '127.0.0.1', port });
      socket.setEncoding('latin1');
      socket.on('connect', () => {
        socket.write(text, 'latin1', () => {
          resolve(held);
        });
      });
      socket.on('data', (part: string) => {
        held.received += part;
      });
      socket.on('error', () => undefined); // it has ended, then
      socket.on('close', () => {
        held.ended = true;
        resolve(held);
      });
    });
  return Promise.all(Array.from({ length: count }, hold));
}
