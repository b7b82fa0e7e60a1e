/**
 * The network of a rig: a bridge in the operator's namespace. It has no route out, and this machine has none into it, so no
 * packet for a test host can leave the rig.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { Endpoint } from '../../../cluster/endpoints.js';
import { eventually } from '../../support/eventually.js';
import { Namespaces } from './namespaces.js';

export const bridge = 'br0';
export const subnet = '10.77.0.0/24';
export const operatorAddress = addressOf(254);

const deadline = 30_000;

export function addressOf(id: number): string {
  return `10.77.0.${id}`;
}

export class Network {
  /** Hosts whose link has a delay. */
  readonly #delayed = new Set<number>();
  #relay: ChildProcess | undefined;
  #forwarding: Promise<unknown> = Promise.resolve();

  private constructor(
    readonly operator: Namespaces,
    private readonly directory: string,
  ) {}

  static async open(directory: string): Promise<Network> {
    const operator = await Namespaces.open([], ['bash', '-c', 'echo ready; while read -r _; do :; done']);
    try {
      await operator.ip(
        'link set lo up',
        // without an address of its own, a bridge takes that of a port, which comes and goes
        `link add ${bridge} address ${hardwareAddress(254)} up type bridge`,
        `address add ${operatorAddress}/24 dev ${bridge}`,
      );
    } catch (error) {
      await operator.kill();
      throw error;
    }
    return new Network(operator, directory);
  }

  /** Gives a host that has just booted its link. */
  async plug(id: number, host: Namespaces): Promise<void> {
    await this.operator.ip(
      `link add host${id} type veth peer name eth0 address ${hardwareAddress(id)} netns ${host.pid}`,
      `link set host${id} master ${this.#delayed.has(id) ? `delay${id}` : bridge} up`,
    );
    await host.ip(`address add ${addressOf(id)}/24 dev eth0`, 'link set eth0 up');
  }

  /** The kernel removes the link of a dead host too, but in its own time. */
  async unplug(id: number): Promise<void> {
    await this.operator.run(['sh', '-c', 'ip link delete "$0" || ! ip link show "$0"', `host${id}`]);
  }

  async setLink(id: number, state: 'up' | 'down'): Promise<void> {
    await this.operator.ip(`link set host${id} ${state}`);
  }

  /** Each direction of the host's link, for good. The kernel may lack netem, so wirefilter does it between two taps. */
  async delay(id: number, milliseconds: number): Promise<void> {
    const [inner, outer, sockets] = [`inner${id}`, `outer${id}`, join(this.directory, `delay${id}`)];
    await this.operator.ip(
      `link add delay${id} up type bridge`,
      `tuntap add ${inner} mode tap`,
      `tuntap add ${outer} mode tap`,
      `link set ${inner} master delay${id} up`,
      `link set ${outer} master ${bridge} up`,
    );
    const start = `
      exec </dev/null >"$0.log" 2>&1
      vde_switch --daemon --hub --tap ${inner} --sock "$0"
      setsid -f sh -c 'sleep infinity | wirefilter -v "$0:tap://${outer}" -d ${milliseconds}' "$0"`;
    await this.operator.run(['sh', '-ec', start, sockets], ['pid']);
    const links = async () => this.operator.run(['ip', '-brief', 'link', 'show', outer]);
    await eventually(`wirefilter to open ${outer}`, links, (line) => line.includes('LOWER_UP'), deadline);
    await this.operator.ip(`link set host${id} master delay${id}`);
    this.#delayed.add(id);
  }

  /** A port of this process's loopback whose connections go on from the operator's address, as Docker's proxy does it. */
  async forward(target: Endpoint): Promise<Endpoint> {
    // the relay's answers do not say which they belong to
    const forwarded = this.#forwarding.then(async () => this.#forward(target));
    this.#forwarding = forwarded;
    return forwarded;
  }

  async close(): Promise<void> {
    this.#relay?.kill();
    await this.operator.kill();
  }

  async #forward(target: Endpoint): Promise<Endpoint> {
    const relay = (this.#relay ??= this.#startRelay());
    const listener = createServer().listen(0, '127.0.0.1');
    await once(listener, 'listening');
    const { port } = listener.address() as AddressInfo;
    try {
      relay.send({ host: target.host, port: target.port }, listener);
      await once(relay, 'message', { signal: AbortSignal.timeout(deadline) });
    } finally {
      listener.close();
    }
    return { host: '127.0.0.1', port };
  }

  #startRelay(): ChildProcess {
    const [program, ...args] = this.operator.enter([process.execPath, '--import', 'tsx', 'relay.ts']);
    return spawn(program, args, {
      cwd: import.meta.dirname,
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      detached: true,
    });
  }
}

/** The same after every boot, so that the others' ARP caches stay right. */
function hardwareAddress(id: number): string {
  return `02:77:00:00:00:${id.toString(16).padStart(2, '0')}`;
}
