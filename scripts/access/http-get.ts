/** An HTTP request to a port, as an engine's machine reaches it. */
import { get, type IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Endpoint } from '../../cluster/endpoints.js';
import { within } from '../lib/clock.js';

/** What is used of an Engine. */
export interface Connector {
  connect(endpoint: Endpoint): Duplex;
}

interface Request {
  readonly path: string;
  /** Names the receiver in an error. */
  readonly what: string;
  /** Milliseconds. */
  readonly deadline: number;
  /** Characters of the body. @default - any number */
  readonly longest?: number;
}

/** @throws Error unless a whole answer comes in time */
export async function httpGet(
  engine: Connector,
  endpoint: Endpoint,
  { path, what, deadline, longest = Infinity }: Request,
): Promise<{ status: number | undefined; body: string }> {
  const request = get({ ...endpoint, path, createConnection: () => engine.connect(endpoint) });
  const answer = new Promise<IncomingMessage>((resolve, reject) => request.on('response', resolve).on('error', reject));
  const whole = answer.then(async (response) => {
    let body = '';
    for await (const part of response.setEncoding('utf8')) {
      body += String(part);
      if (body.length > longest) throw new Error(`the answer of ${what} is too long`);
    }
    return { status: response.statusCode, body };
  });
  return within(deadline, what, whole).finally(() => request.destroy());
}
