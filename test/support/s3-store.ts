/** An S3 store for whole clusters: `rclone serve s3` over TLS, in a container on a network of its own. */
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { homedir, tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { withLock } from '../../base/lock.mjs';
import { removeObjectsWith, serversOf } from './docker-objects.js';
import { eventually } from './eventually.js';
import { ensureImage } from './image.js';
import { seaweedfsProgram } from './seaweedfs.js';
import { docker, mustRun, run } from './shell.js';
import { proxyProgram, StoreProxy } from './store-proxy.js';

/** Debian's has no S3 server yet. */
const rcloneVersion = '1.73.3';
const host = 'store';

export const storeKeys = { PGRAFT_S3_KEY: 'test-key', PGRAFT_S3_SECRET: 'test/secret+1' };

/** The store accepts these too. */
export const nextStoreKeys = { PGRAFT_S3_KEY: 'next-key', PGRAFT_S3_SECRET: 'next/secret+2' };

const keyArguments = [storeKeys, nextStoreKeys].flatMap((keys) => ['--auth-key', Object.values(keys).join(',')]);

/** Of rclone, in a directory with `data` and the files of issueStoreCertificate(). */
export const serveArguments = [
  ...'serve s3 data --addr :9443 --cert store.pem --key store.key'.split(' '),
  ...keyArguments,
];

/** In its log, once it listens. */
export const serving = 'Starting s3 server';

/** The proxy takes the store's port and certificate, and rclone listens behind it. */
const behindProxy = `
  /rclone serve s3 data --addr 127.0.0.1:9444 "$@" >rclone.log 2>&1 &
  exec /node ${proxyProgram} ${host} 9443 9444 '${serving}'`;

interface StoreKind {
  /** Whether `proxy` stands before rclone. */
  readonly proxied?: boolean;
  /** Whether SeaweedFS takes the place of rclone. `bucket` then has no files, and only the first keys are accepted. */
  readonly seaweedfs?: boolean;
}

export class S3Store {
  readonly keys = storeKeys;
  /** The key `s3` of the setting `backup`. */
  readonly settings: Readonly<Record<string, string>>;
  /** Variables with which containers on Docker's default network reach the store, as they would reach the internet. */
  readonly env: Readonly<Record<string, string>>;
  /** The bucket's files. */
  readonly bucket: string;
  /** Containers on this network reach the store. */
  readonly network: string;
  /** It has an effect only on a store that was opened as `proxied`. */
  readonly proxy: StoreProxy;

  private constructor(
    /** Of its container. */
    readonly name: string,
    private readonly directory: string,
  ) {
    this.settings = { bucket: 'backups', endpoint: `${host}:9443`, certificate: join(directory, 'store.pem') };
    this.env = { PATH: [join(directory, 'bin'), process.env['PATH']].join(delimiter) };
    this.bucket = join(directory, 'data', 'backups');
    this.network = name;
    this.proxy = new StoreProxy(directory);
  }

  static async open(kind: StoreKind = {}): Promise<S3Store> {
    const name = `pgtest-${process.pid}-store`;
    const directory = mkdtempSync(join(tmpdir(), `${name}-`));
    const store = new S3Store(name, directory);
    for (const path of [store.bucket, join(directory, 'bin')]) mkdirSync(path, { recursive: true });
    await issueStoreCertificate(directory, host);
    const real = (await mustRun('sh', ['-c', 'command -v docker'])).stdout.trim();
    const wrapper = `for word; do shift; [ "$last $word" != '--network default' ] || word=${name}; set -- "$@" "$word"; last=$word; done`;
    writeFileSync(join(directory, 'bin', 'docker'), `#!/bin/sh\n${wrapper}\nexec '${real}' "$@"\n`, { mode: 0o755 });
    await docker('network', 'create', '--internal', name);
    await docker(
      ...['run', '--detach', '--name', name, '--network', name, '--network-alias', host, '--no-healthcheck'],
      ...['--user', String(process.getuid?.()), '--volume', `${directory}:/store`, '--workdir', '/store'],
      ...(await store.program(kind)),
    );
    const log = async () => (await run('docker', ['logs', name])).output;
    await eventually('the store to listen', log, (text) => text.includes(serving), 30_000);
    return store;
  }

  /** The arguments of `docker run` that choose the store's program. */
  private async program({ proxied = false, seaweedfs = false }: StoreKind): Promise<string[]> {
    const image = ensureImage();
    const { PGRAFT_S3_KEY: key, PGRAFT_S3_SECRET: secret } = storeKeys;
    if (seaweedfs) return seaweedfsProgram(this.directory, { image, key, secret, serving });
    const rclone = ['--volume', `${await ensureRclone()}:/rclone:ro`];
    if (!proxied) return [...rclone, '--entrypoint', '/rclone', image, ...serveArguments];
    await this.proxy.install();
    const node = ['--volume', `${process.execPath}:/node:ro`];
    return [...rclone, ...node, '--entrypoint', 'sh', image, '-c', behindProxy, 'sh', ...keyArguments];
  }

  /** Runs `deploy`, and joins the network of cluster `prefix` as soon as that exists. */
  async during<T>(prefix: string, deploy: () => Promise<T>): Promise<T> {
    const joins = async () => (await run('docker', this.connectTo(prefix))).status === 0;
    return alongside(deploy, `the network of ${prefix}`, joins);
  }

  /** Runs `destroy`, and leaves the network of cluster `prefix` once its servers are gone: until then they archive. */
  async until<T>(prefix: string, destroy: () => Promise<T>): Promise<T> {
    const leaves = async () => {
      if ((await docker('ps', '--quiet', ...serversOf(prefix))) !== '') return false;
      await this.leave(prefix);
      return true;
    };
    return alongside(destroy, `the servers of ${prefix} to go`, leaves).finally(async () => this.leave(prefix));
  }

  /** Deletes files of the bucket. The store restarts, because it caches their names. */
  async remove(names: readonly string[]): Promise<void> {
    const starts = async () => (await run('docker', ['logs', this.name])).output.split(serving).length;
    const before = await starts();
    for (const name of names) rmSync(join(this.bucket, name), { recursive: true });
    await docker('restart', '--time=0', this.name);
    await eventually('the store to listen', starts, (count) => count > before, 30_000);
  }

  async join(prefix: string): Promise<void> {
    await docker(...this.connectTo(prefix));
  }

  private connectTo(prefix: string): string[] {
    return ['network', 'connect', '--alias', host, `${prefix}-network`, this.name];
  }

  /** Docker removes no network that is in use. */
  async leave(prefix: string): Promise<void> {
    await run('docker', ['network', 'disconnect', `${prefix}-network`, this.name]);
  }

  async close(): Promise<void> {
    await removeObjectsWith(`name=${this.name}`);
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** Runs `work`, and meanwhile repeats `attempt` until that succeeds or the work has ended. */
async function alongside<T>(work: () => Promise<T>, what: string, attempt: () => Promise<boolean>): Promise<T> {
  const state = { ended: false };
  const working = work().finally(() => (state.ended = true));
  const isDone = async () => state.ended || attempt();
  return (await Promise.all([working, eventually(what, isDone, Boolean, 300_000)]))[0];
}

/** Writes store.pem and store.key. @param name or address */
export async function issueStoreCertificate(directory: string, name: string): Promise<void> {
  const certificate = `req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=${name} -keyout store.key -out store.pem`;
  const names = `subjectAltName=${isIP(name) === 0 ? 'DNS' : 'IP'}:${name}`;
  await mustRun('openssl', [...certificate.split(' '), '-addext', names], { cwd: directory });
}

/** @returns the path of conda-forge's build */
export async function ensureRclone(): Promise<string> {
  const cache = join(homedir(), '.cache', 'pgraft-tests');
  const program = join(cache, `rclone-${rcloneVersion}`);
  mkdirSync(cache, { recursive: true });
  const install = async () => {
    if (existsSync(program)) return;
    const prefix = `${program}.environment`;
    const channel = ['--override-channels', '--channel', 'conda-forge'];
    await mustRun('micromamba', ['create', '--yes', '--prefix', prefix, ...channel, `rclone=${rcloneVersion}`]);
    renameSync(join(prefix, 'bin', 'rclone'), program);
    rmSync(prefix, { recursive: true });
  };
  await withLock(`${program}.lock`, install, () => undefined);
  return program;
}
