/** What only a machine's kernel can tell, read over SSH from /proc. That needs no root, no image and no added program. */
import type { Endpoint } from '../../cluster/endpoints.js';
import { singleQuoted } from '../lib/single-quoted.js';
import type { Engine } from './engine.js';

const anyAddress = '0.0.0.0';

/** The TCP ports that something listens on, with the IPv4 address; that is 0.0.0.0 for all. */
export async function listenersOn(engine: Engine): Promise<Endpoint[]> {
  return readListeners(await engine.shell("cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | grep ' 0A '; true"));
}

/** Parses lines of /proc/net/tcp and tcp6 of a little-endian machine. Listeners that take no IPv4 are left out. */
export function readListeners(text: string): Endpoint[] {
  const listening = /^\s*\d+: (?:0{24}(?=0{8})|0{16}FFFF0000)?([0-9A-F]{8}):([0-9A-F]{4}) \S+ 0A /gm;
  return [...text.matchAll(listening)].map(([, address = '', port = '']) => ({
    host: Buffer.from(address, 'hex').reverse().join('.'),
    port: parseInt(port, 16),
  }));
}

/** Whether one of `listeners` has the port of `endpoint` on its address. */
export function isListenedOn(listeners: readonly Endpoint[], { host, port }: Endpoint): boolean {
  return listeners.some((one) => one.port === port && (one.host === host || [one.host, host].includes(anyAddress)));
}

/** Its IPv4 addresses; empty if its kernel does not tell. */
export async function addressesOf(engine: Engine): Promise<string[]> {
  const text = await engine.shell("grep -B1 '/32 host LOCAL' /proc/net/fib_trie; true");
  return [...new Set([...text.matchAll(/\|-- ([\d.]+)$/gm)].map(([, address = '']) => address))];
}

/** In MiB; undefined where it cannot be read. */
export async function roomOn(
  engine: Engine,
  directory: string,
): Promise<{ freeMemory: number | undefined; freeDisk: number | undefined }> {
  const quoted = singleQuoted(directory);
  const text = await engine.shell(`grep MemAvailable /proc/meminfo; LC_ALL=C df -Pk ${quoted}; true`);
  const mebibytes = (pattern: RegExp) => {
    const kibibytes = pattern.exec(text)?.[1];
    return kibibytes === undefined ? undefined : Math.floor(Number(kibibytes) / 1024);
  };
  return { freeMemory: mebibytes(/^MemAvailable:\s+(\d+) kB/m), freeDisk: mebibytes(/\s(\d+)\s+\d+%\s+\//) };
}

/** What a login finds there. */
export interface Login {
  /** The id of the kernel's boot. */
  readonly boot: string;
  /** The id of the engine that its own docker command reaches, as Terraform's provider does; undefined if that fails. */
  readonly engine: string | undefined;
  /** systemd says that it does not start Docker at boot. @default - it does, or there is no systemd to say so */
  readonly isDockerDisabled?: true;
}

const printBoot = 'echo "boot=$(cat /proc/sys/kernel/random/boot_id)"';

export async function readLogin(engine: Engine): Promise<Login> {
  const text = await engine.shell(`${printBoot}
    echo "unit=$(systemctl is-enabled docker.service 2>/dev/null </dev/null)"
    id=$(docker info --format '{{.ID}}' </dev/null) && echo "engine=$id"; true`);
  const isDisabled = /^unit=disabled$/m.test(text);
  return {
    boot: bootIn(text),
    engine: /^engine=(.+)$/m.exec(text)?.[1],
    ...(isDisabled && { isDockerDisabled: true }),
  };
}

/** The id of the kernel's boot; empty if it does not tell. */
export async function readBoot(engine: Engine): Promise<string> {
  return bootIn(await engine.shell(printBoot));
}

function bootIn(text: string): string {
  return /^boot=(.*)$/m.exec(text)?.[1] ?? '';
}

/** The IPv4 addresses that the machine finds for a DNS name; undefined if it cannot be asked for them. */
export async function resolveOn(engine: Engine, name: string): Promise<string[] | undefined> {
  const text = await engine.shell(`timeout 5 getent ahostsv4 ${name} </dev/null; echo "status=$?"`);
  // 2: there is no such name
  return /^status=[02]$/m.test(text) ? [...new Set(text.match(/^\d+(\.\d+){3}/gm))] : undefined;
}
