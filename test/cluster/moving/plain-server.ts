/** A PostgreSQL without pgraft in a container without a network, which the product's sessions reach as they reach a server. */
import { randomBytes } from 'node:crypto';
import { Engine } from '../../../scripts/access/engine.js';
import { pipePrograms, psql, runSql, type Session } from '../../../scripts/access/programs.js';
import { localTransport } from '../../../scripts/access/transport.js';
import { condaEnvironment } from '../../support/conda.js';
import { eventually } from '../../support/eventually.js';
import { ensureImage } from '../../support/image.js';
import { docker, run } from '../../support/shell.js';

export interface PlainOptions {
  /** conda-forge's build of this version. @default - the programs of the image */
  readonly version?: number;
  /** @default - the servers' image */
  readonly image?: string;
  /** Each as `name=value`. @default - none */
  readonly settings?: readonly string[];
  /** The name of the superuser that initdb creates. @default postgres */
  readonly superuser?: string;
}

/** conda-forge's build knows its time zones by their absolute path, which may lead through the container's /root. */
const start = `
  chmod 755 /root
  as_postgres() { setpriv --reuid postgres --regid postgres --clear-groups "$@"; }
  as_postgres "$0"initdb --pgdata /tmp/plain --username "$1" --auth trust --encoding UTF8 --no-sync &&
  as_postgres "$0"postgres -D /tmp/plain -c unix_socket_directories=/tmp -c fsync=off "\${@:2}"`;

const engine = new Engine('Docker', localTransport());

export class PlainServer {
  private constructor(
    readonly container: string,
    /** What comes before the name of one of its programs. */
    readonly programs: string,
    private readonly options: PlainOptions,
  ) {}

  static async start(options: PlainOptions = {}): Promise<PlainServer> {
    const { version, image = ensureImage(), settings = [], superuser = 'postgres' } = options;
    const installed = version === undefined ? undefined : await condaEnvironment(`postgresql=${version}`);
    const programs = installed === undefined ? '' : `${installed}/bin/`;
    const container = `pgraft-test-plain-${randomBytes(4).toString('hex')}`;
    await docker(
      ...['run', '--detach', '--name', container, '--network', 'none', '--no-healthcheck', '--user', 'root'],
      ...(installed === undefined ? [] : ['--volume', `${installed}:${installed}:ro`]),
      ...['--entrypoint', 'bash', image, '-c', start, programs, superuser, ...settings.flatMap((one) => ['-c', one])],
    );
    const log = async () => (await run('docker', ['logs', container])).output;
    await eventually('a plain server', log, (text) => text.includes('ready to accept connections'), 120_000);
    return new PlainServer(container, programs, options);
  }

  session(database = 'postgres'): Session {
    const { version = 17, superuser = 'postgres' } = this.options;
    const unknownSettings = version < 17 ? ['event_triggers', 'transaction_timeout'] : [];
    const { signal: end } = new AbortController();
    const variables = { PGUSER: superuser };
    return { engine, container: this.container, socket: '/tmp', database, unknownSettings, variables, end };
  }

  /** As the superuser, and with the schema public in the search_path. */
  async sql(database: string, text: string): Promise<string> {
    return (await runSql(this.session(database), `set search_path = public;\n${text}`)).trimEnd();
  }

  /** With pg_dump and psql, into a database that exists. */
  async copy(database: string, to: PlainServer, into: string): Promise<void> {
    const dump = { session: this.session(database), command: ['pg_dump'] };
    await pipePrograms(dump, '', { session: to.session(into), command: psql });
  }

  async remove(): Promise<void> {
    await docker('rm', '--force', '--volumes', this.container);
  }
}
