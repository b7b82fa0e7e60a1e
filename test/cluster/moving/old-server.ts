/** A plain PostgreSQL that a database moves away from, in a container on the cluster's network. */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { condaEnvironment } from '../../support/conda.js';
import { eventually, wide } from '../../support/eventually.js';
import { addressFormat, docker, mustRun, run, type Ended, type RunOptions } from '../../support/shell.js';

/** The password of every role but the superuser. */
export const rolePassword = 'former';

/** conda-forge's build knows its time zones by their absolute path, which may lead through the container's /root. */
const asPostgres = 'chmod 755 /root && exec setpriv --reuid postgres --regid postgres --clear-groups bash -c "$@"';

const start = `
  PATH=$0:$PATH
  initdb --pgdata /tmp/old --username postgres --auth scram-sha-256 --pwfile <(echo ${rolePassword}) --no-sync &&
  echo 'host all all all scram-sha-256' >>/tmp/old/pg_hba.conf &&
  exec postgres -D /tmp/old -c listen_addresses='*' -c unix_socket_directories= -c wal_level=logical -c fsync=off "$@"`;

export interface OldServerOptions {
  readonly container: string;
  readonly network: string;
  readonly image: string;
  /** That of conda-forge's build. @default - the PostgreSQL of the image, with its packages */
  readonly version?: number;
  readonly settings?: Readonly<Record<string, string>>;
}

export class OldServer {
  /** The part of the superuser's password that no quoting or escaping changes. */
  readonly secret = randomBytes(8).toString('hex');
  readonly password = `a:b'c\\d "é $${this.secret}`;

  private constructor(
    readonly container: string,
    readonly address: string,
    private readonly clients: string,
  ) {}

  static async start({ container, network, image, version, settings = {} }: OldServerOptions): Promise<OldServer> {
    const installed = await condaEnvironment(`postgresql=${version ?? 17}`);
    const programs = version === undefined ? '/usr/local/bin' : join(installed, 'bin');
    await docker(
      ...['run', '--detach', '--name', container, '--network', network, '--no-healthcheck'],
      ...['--user', 'root', '--volume', `${installed}:${installed}:ro`],
      ...['--entrypoint', 'bash', image, '-c', asPostgres, 'bash', start, programs],
      ...Object.entries(settings).map(([name, value]) => `--${name}=${value}`),
    );
    const address = await docker('inspect', '-f', addressFormat, container);
    const server = new OldServer(container, address, join(installed, 'bin'));
    const isReady = (log: string) => log.includes('ready to accept connections');
    await eventually('the old server', async () => server.log(), isReady, 2 * wide);
    const input = `alter role postgres password $$${server.password}$$`;
    const env = { ...process.env, PGPASSWORD: rolePassword };
    await mustRun(join(server.clients, 'psql'), [server.url('postgres'), ...quietly], { input, env });
    return server;
  }

  /** It has no password. */
  url(database: string, role = 'postgres'): string {
    return `postgresql://${role}@${this.address}/${database}`;
  }

  /** Runs a client program of PostgreSQL, whose last argument becomes the database's URL. */
  async client(
    [program = '', ...args]: readonly string[],
    database: string,
    role = 'postgres',
    options: RunOptions = {},
  ): Promise<Ended> {
    const env = { ...process.env, PGPASSWORD: role === 'postgres' ? this.password : rolePassword };
    return run(join(this.clients, program), [...args, this.url(database, role)], { env, ...options });
  }

  /** As client(). @returns its output @throws Error when it fails */
  async mustRun(command: readonly string[], database: string, role?: string, options?: RunOptions): Promise<string> {
    const { status, stdout, output } = await this.client(command, database, role, options);
    if (status !== 0) throw new Error(`${command.join(' ')} failed on the old server:\n${output}`);
    return stdout.trimEnd();
  }

  async sql(database: string, input: string, role?: string): Promise<string> {
    return this.mustRun(['psql', ...quietly], database, role, { input });
  }

  /** Everything but rows that an import could change here, so that a test sees whatever it has left behind. */
  async definitions(database: string): Promise<string> {
    const dumps = await Promise.all([
      this.mustRun(['pg_dumpall', '--globals-only', '--dbname'], 'postgres'),
      this.mustRun(['pg_dump', '--schema-only', '--create'], 'postgres'),
      this.mustRun(['pg_dump', '--schema-only', '--create'], database),
      this.sql(database, beyondDumps),
    ]);
    // each dump has a random key
    return dumps.join('\n').replaceAll(/^\\(un)?restrict .*$/gm, '');
  }

  async log(): Promise<string> {
    return (await run('docker', ['logs', this.container])).output;
  }

  async remove(): Promise<void> {
    await docker('rm', '--force', '--volumes', this.container);
  }
}

/** The options with which psql prints only the rows, and stops at an error. */
export const quietly = ['-XAtq', '-v', 'ON_ERROR_STOP=1'];

const beyondDumps = `
  select slot_name from pg_replication_slots order by 1;
  select datname, datallowconn, datconnlimit from pg_database order by 1;
  select name, setting from pg_file_settings order by 1, 2`;
