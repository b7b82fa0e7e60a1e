/**
 * A receiver of heartbeats, in a container that joins the clusters' networks. It never answers a path with `hangs`, and
 * answers one with `unknown` as the hosted Healthchecks answers a check that it does not know.
 */
import { removeObjectsWith } from '../../support/docker-objects.js';
import { eventually, wide } from '../../support/eventually.js';
import { ensureImage } from '../../support/image.js';
import { docker } from '../../support/shell.js';

export interface Call {
  /** In milliseconds since the epoch. */
  readonly at: number;
  readonly path: string;
  /** The caller's IP address. */
  readonly from: string;
}

const program = `
  require('node:http').createServer(({ url, socket }, response) => {
    console.log(JSON.stringify({ at: Date.now(), path: url, from: socket.remoteAddress }));
    if (!url.includes('hangs')) response.end(url.includes('unknown') ? 'OK (not found)' : 'OK');
  }).listen(8080, '0.0.0.0', () => console.log('listens'));`;

export class Receiver {
  readonly #name = `pgtest-${process.pid}-receiver`;

  /** @param beside a container whose networks and addresses it shares. @default - it has its own, and joins with join() */
  async open(beside?: string): Promise<void> {
    if (beside === undefined) await docker('network', 'create', '--internal', this.#name);
    const network = beside === undefined ? this.#name : `container:${beside}`;
    await docker(
      ...['run', '--detach', '--name', this.#name, '--network', network, '--no-healthcheck'],
      ...['--volume', `${process.execPath}:/node:ro`, '--entrypoint', '/node', ensureImage(), '--eval', program],
    );
    const log = async () => docker('logs', this.#name);
    await eventually('the receiver to listen', log, (text) => text.includes('listens'), wide);
  }

  url(path: string, host = 'receiver'): string {
    return `http://${host}:8080${path}`;
  }

  async join(prefix: string): Promise<void> {
    await docker('network', 'connect', '--alias', 'receiver', `${prefix}-network`, this.#name);
  }

  async calls(path: string, since = 0): Promise<Call[]> {
    const lines = (await docker('logs', this.#name)).split('\n').filter((line) => line.startsWith('{'));
    return lines.map((line) => JSON.parse(line) as Call).filter((call) => call.path === path && call.at >= since);
  }

  /** Waits until there has been a call. */
  async first(path: string, since = 0): Promise<void> {
    const look = async () => this.calls(path, since);
    await eventually('a call', look, ({ length }) => length > 0, 150_000, 3_000);
  }

  /** Waits for a call from now on. */
  async next(path: string): Promise<void> {
    await this.first(path, Date.now());
  }

  async close(): Promise<void> {
    await removeObjectsWith(`name=${this.#name}`);
  }
}
