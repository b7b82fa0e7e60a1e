/** pgraft-relay by itself, built with sanitizers, between clients and servers that a test plays on the loopback interface. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished } from 'vitest';
import { closely, eventually, wide } from '../../support/eventually.js';
import { releasePorts, takePorts } from '../../support/ports.js';
import { docker, run } from '../../support/shell.js';

const context = fileURLToPath(new URL('../../../images/pooler', import.meta.url));

export async function until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  await eventually(what, holds, Boolean, wide, closely);
}

/** One end of a connection. It stays writable after the other end has stopped writing. */
export class Peer {
  /** End of file was read, or the connection was reset. */
  hasEnded = false;
  #unread: Buffer[] = [];

  constructor(readonly socket: Socket) {
    socket.on('data', (bytes: Buffer) => this.#unread.push(bytes));
    for (const event of ['end', 'error']) socket.on(event, () => (this.hasEnded = true));
  }

  get unread(): number {
    return this.#unread.reduce((sum, { length }) => sum + length, 0);
  }

  send(bytes: Buffer | string): this {
    this.socket.write(bytes);
    return this;
  }

  /** Exactly these bytes have arrived since the last call. */
  async gets(expected: Buffer | string): Promise<this> {
    const bytes = Buffer.from(expected);
    await until(`${bytes.length} bytes`, () => this.unread >= bytes.length || this.hasEnded);
    const got = Buffer.concat(this.#unread.splice(0));
    expect(got.subarray(0, 100).toString('latin1')).toBe(bytes.subarray(0, 100).toString('latin1'));
    expect(got.equals(bytes), `${got.length} bytes equal the ${bytes.length} that were sent`).toBe(true);
    return this;
  }

  /** The other end has closed without a further byte. */
  async ends(): Promise<void> {
    await until('the end of the connection', () => this.hasEnded);
    expect(this.unread).toBe(0);
  }
}

export interface PlayedServer {
  readonly host: string;
  readonly port: number;
  /** Connections that `next` has not returned yet. */
  readonly arrived: Peer[];
  next(): Promise<Peer>;
}

export async function playServer(host: string, port = 0): Promise<PlayedServer> {
  const arrived: Peer[] = [];
  const sockets: Socket[] = [];
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    sockets.push(socket);
    arrived.push(new Peer(socket));
  });
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(server.listen(port, host), 'listening');
  const next = async () => {
    await until(`a connection to ${host}`, () => arrived.length > 0);
    return arrived.shift() as Peer;
  };
  return { host, port: (server.address() as AddressInfo).port, arrived, next };
}

/**
 * Builds the relay in a container that shares this machine's network.
 *
 * @param folder the container has it too, under the same path
 * @returns the container
 */
export async function buildRelay(folder?: string): Promise<string> {
  const image = await docker('build', '--force-rm', '--quiet', '--target', 'build', context);
  const mount = folder === undefined ? [] : ['--volume', `${folder}:${folder}`];
  const container = await docker('run', '--detach', '--rm', '--network', 'host', ...mount, image, 'sleep', '600');
  const flags = '-std=gnu11 -g -fsanitize=address,undefined -fno-sanitize-recover=all';
  await docker('exec', container, 'sh', '-c', `gcc ${flags} -o /relay /src/*.c -luv -lssl -lcrypto`);
  return container;
}

export async function removeRelay(container: string): Promise<void> {
  await run('docker', ['rm', '--force', container]);
}

export interface Relay {
  readonly port: number;
  order(...lines: string[]): void;
  /** @param from an address of the loopback interface */
  connect(from?: string): Peer;
  log(): string;
}

/** Starts a session address for this test, which fails unless the relay ends without a finding of the sanitizers. */
export async function startRelay(container: string, serverPort: number, descriptors: number): Promise<Relay> {
  const [port = 0] = await takePorts(17600, 17699, 1);
  const command = `ulimit -n ${descriptors} && exec /relay 127.0.0.1 ${port} ${serverPort}`;
  const child = spawn('docker', ['exec', '--interactive', container, 'sh', '-c', command]);
  const closed = once(child, 'close');
  let log = '';
  child.stderr.on('data', (text: Buffer) => (log += text.toString()));
  onTestFinished(async () => {
    child.stdin.end();
    await closed;
    releasePorts([port]);
    expect(child.exitCode, log).toBe(0);
  });
  const dial = (localAddress?: string) =>
    connect({ port, host: '127.0.0.1', localAddress, allowHalfOpen: true, noDelay: true });
  await until('the relay to listen', async () => {
    const socket = dial();
    return once(socket, 'connect')
      .then(
        () => true,
        () => false,
      )
      .finally(() => socket.destroy());
  });
  return {
    port,
    order: (...lines) => void child.stdin.write(`${lines.join('\n')}\n`),
    connect: (from) => {
      const socket = dial(from);
      onTestFinished(() => void socket.destroy());
      return new Peer(socket);
    },
    log: () => log,
  };
}
