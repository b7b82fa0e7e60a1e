/** Debian's docker-registry with TLS and a login, at the operator's address of a rig. It ends with the rig. */
import { spawn, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { addressOf } from '../../cluster/endpoints.js';
import { eventually } from '../support/eventually.js';
import { ensureRegistryProgram } from '../support/registry-program.js';
import { issueStoreCertificate } from '../support/s3-store.js';
import { mustRun } from '../support/shell.js';
import type { Rig } from './rig.js';
import { operatorAddress } from './rig/network.js';

const endpoint = { host: operatorAddress, port: 5000 };
const path = 'team/pgraft';
const user = 'deployer';

export class ImageRegistry {
  /** For the rig's hosts. */
  readonly repository = `${addressOf(endpoint)}/${path}`;
  /** The same repository for this machine's engine, which verifies no certificate on its loopback. */
  readonly repositoryHere: string;
  readonly #password = randomBytes(16).toString('hex');
  #running: ChildProcess | undefined;

  private constructor(
    private readonly rig: Rig,
    private readonly program: string,
    private readonly directory: string,
    private readonly loopback: string,
  ) {
    this.repositoryHere = `${loopback}/${path}`;
  }

  /** It is not started yet. The hosts that the rig has now trust its certificate. */
  static async open(rig: Rig): Promise<ImageRegistry> {
    const directory = join(rig.directory, 'registry');
    mkdirSync(directory);
    await issueStoreCertificate(directory, operatorAddress);
    for (const host of rig.hosts)
      cpSync(join(directory, 'store.pem'), join(host.directory, 'etc', 'certs.d', addressOf(endpoint), 'ca.crt'));
    const loopback = addressOf(await rig.network.forward(endpoint));
    const registry = new ImageRegistry(rig, await ensureRegistryProgram(), directory, loopback);
    // it takes only bcrypt
    const salt = `$2b$04$${randomBytes(11).toString('hex')}`;
    const { stdout } = await mustRun('perl', ['-e', 'print crypt($ARGV[0], $ARGV[1])', registry.#password, salt]);
    writeFileSync(join(directory, 'htpasswd'), `${user}:${stdout}\n`);
    return registry;
  }

  /** The login in the forms in which it could be stored. */
  get secrets(): string[] {
    return [this.#password, encoded(this.#password)];
  }

  /** The variable with which the docker command has a login for this registry, as after `docker login`. */
  login(password = this.#password): { DOCKER_CONFIG: string } {
    const directory = mkdtempSync(join(this.directory, 'login-'));
    const auth = encoded(password);
    const auths = { [addressOf(endpoint)]: { auth }, [this.loopback]: { auth } };
    writeFileSync(join(directory, 'config.json'), JSON.stringify({ auths }));
    return { DOCKER_CONFIG: directory };
  }

  /** The digest of each tag, from its files. */
  tags(): Record<string, string> {
    const tags = existsSync(this.#tags) ? readdirSync(this.#tags) : [];
    return Object.fromEntries(tags.map((tag) => [tag, readFileSync(join(this.#tags, tag, 'current', 'link'), 'utf8')]));
  }

  removeTag(tag: string): void {
    rmSync(join(this.#tags, tag), { recursive: true });
  }

  /** Stops it first if it runs. */
  async start({ isReadOnly = false } = {}): Promise<void> {
    await this.stop();
    const settings = {
      version: '0.1',
      storage: { filesystem: { rootdirectory: 'data' }, maintenance: { readonly: { enabled: isReadOnly } } },
      http: { addr: addressOf(endpoint), tls: { certificate: 'store.pem', key: 'store.key' } },
      auth: { htpasswd: { realm: 'test', path: 'htpasswd' } },
    };
    const log = join(this.directory, 'log');
    writeFileSync(join(this.directory, 'config.yml'), JSON.stringify(settings));
    writeFileSync(log, '');
    const untilInputEnds = ['sh', '-c', '"$0" serve config.yml >log 2>&1 & read -r _; kill $!; wait', this.program];
    const [program, ...args] = this.rig.network.operator.enter(untilInputEnds, ['pid']);
    this.#running = spawn(program, args, { cwd: this.directory, stdio: ['pipe', 'ignore', 'inherit'] });
    const read = () => readFileSync(log, 'utf8');
    await eventually('the registry to listen', read, (text) => text.includes('listening on'), 30_000);
  }

  async stop(): Promise<void> {
    const running = this.#running;
    this.#running = undefined;
    if (running === undefined) return;
    running.stdin?.end();
    await once(running, 'close');
  }

  get #tags(): string {
    return join(this.directory, 'data/docker/registry/v2/repositories', path, '_manifests/tags');
  }
}

function encoded(password: string): string {
  return Buffer.from(`${user}:${password}`).toString('base64');
}
