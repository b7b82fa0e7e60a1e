/** MinIO over TLS on the loopback address, or in the network of a rig. Unlike rclone, it has users with policies. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { condaEnvironment } from './conda.js';
import { eventually } from './eventually.js';
import { releasePorts, takePorts } from './ports.js';
import { issueStoreCertificate } from './s3-store.js';
import { mustRun } from './shell.js';

const versions = { server: '2025.01.20.14.49.07', client: '2025.08.13.08.35.41' };
const root = { MINIO_ROOT_USER: 'root-key', MINIO_ROOT_PASSWORD: 'root-secret' };

type Command = readonly [string, ...string[]];

export interface Minio {
  readonly endpoint: string;
  /** The path of its self-signed certificate. */
  readonly certificate: string;
  /** Runs MinIO's client, which knows the store as `store`. @returns its output */
  mc(...args: string[]): Promise<string>;
  addUser(key: string, secret: string, policy: unknown): Promise<void>;
  close(): Promise<void>;
}

/** @param enter puts a command into the network that has `address` */
export async function openMinio(address = '127.0.0.1', enter = (command: Command) => command): Promise<Minio> {
  const server = join(await condaEnvironment(`minio-server=${versions.server}`), 'bin', 'minio');
  const client = join(await condaEnvironment(`minio-client=${versions.client}`), 'bin', 'mc');
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-minio-'));
  const certificate = join(directory, 'store.pem');
  const certificates = join(directory, 'certs');
  await issueStoreCertificate(directory, address);
  mkdirSync(certificates);
  copyFileSync(certificate, join(certificates, 'public.crt'));
  copyFileSync(join(directory, 'store.key'), join(certificates, 'private.key'));

  const ports = await takePorts(22_500, 22_599, 1);
  const endpoint = `${address}:${ports[0]}`;
  const usual = { PATH: process.env['PATH'], HOME: directory };
  const [program, ...options] = enter([server, 'server', '--address', endpoint, '--certs-dir', certificates]);
  const child = spawn(program, [...options, join(directory, 'data')], {
    env: { ...usual, ...root, MINIO_BROWSER: 'off', MINIO_UPDATE: 'off' },
  });
  const exited = once(child, 'exit');
  let log = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk: Buffer) => (log += chunk.toString()));
  const close = async () => {
    child.kill('SIGKILL');
    await exited;
    releasePorts(ports);
    rmSync(directory, { recursive: true, force: true });
  };
  const isServing = (text: string) => text.includes('API: https://');
  await eventually('MinIO to listen', () => log, isServing, 60_000).catch(async (error: unknown) => {
    await close();
    throw error;
  });

  const url = `https://${root.MINIO_ROOT_USER}:${root.MINIO_ROOT_PASSWORD}@${endpoint}`;
  const env = { ...usual, MC_HOST_store: url, SSL_CERT_FILE: certificate };
  const [mcProgram, ...mcArgs] = enter([client]);
  const mc = async (...args: string[]) => (await mustRun(mcProgram, [...mcArgs, ...args], { env })).stdout;
  return {
    endpoint,
    certificate,
    mc,
    async addUser(key, secret, policy) {
      const file = join(directory, `${key}.json`);
      writeFileSync(file, JSON.stringify(policy));
      await mc('admin', 'user', 'add', 'store', key, secret);
      await mc('admin', 'policy', 'create', 'store', key, file);
      await mc('admin', 'policy', 'attach', 'store', key, '--user', key);
    },
    close,
  };
}
