/** The PostgreSQL that a database moves away from: conda-forge's build, in a container on the cluster's network. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { condaEnvironment } from '../../support/conda.js';
import { eventually } from '../../support/eventually.js';
import { ensureImage } from '../../support/image.js';
import { addressFormat, docker, mustRun, run, type Ended } from '../../support/shell.js';

const password = 'former';

/** The build knows its time zones by their absolute path, which may lead through the container's /root. */
const asPostgres = 'chmod 755 /root && exec setpriv --reuid postgres --regid postgres --clear-groups bash -c "$@"';

const start = `
  "$0"/initdb --pgdata /tmp/old --username postgres --auth scram-sha-256 --pwfile <(echo ${password}) --no-sync &&
  echo 'host all all all scram-sha-256' >>/tmp/old/pg_hba.conf &&
  exec "$0"/postgres -D /tmp/old -c listen_addresses='*' -c unix_socket_directories= -c wal_level=logical`;

/** Beside pgbench's tables, of which pgbench_history has no key: what a move can lose. */
const schema = `
  create extension pg_trgm;
  create schema sales;
  create table sales."Orders" (id bigint generated always as identity primary key, note text, size int generated always as (length(note)) stored);
  create index on sales."Orders" using gin (note gin_trgm_ops);
  create table visits (page text, hits int);
  insert into visits values ('home', 0), ('cart', 0);
  create table events (id serial, kind int, primary key (id, kind)) partition by list (kind);
  create table other_events partition of events default;
  create table documents (content oid primary key);
  create unlogged table carts as select 1 as id;
  create sequence invoices;
  alter sequence invoices restart 1000;
  grant insert on visits to analyst`;

const workload = `
  insert into sales."Orders" (note) values (random()::text);
  update visits set hits = hits + 1 where page = 'home';
  insert into events (kind) values (1);
  insert into documents values (lo_from_bytea(0, random()::text::bytea));`;

export class OldServer {
  private constructor(
    private readonly container: string,
    private readonly address: string,
    private readonly programs: string,
  ) {}

  /** @param prefix of the cluster */
  static async start(prefix: string, version: number): Promise<OldServer> {
    const installed = await condaEnvironment(`postgresql=${version}`);
    const container = `${prefix}-old`;
    await docker(
      ...['run', '--detach', '--name', container, '--network', `${prefix}-network`, '--no-healthcheck'],
      ...['--user', 'root', '--volume', `${installed}:${installed}:ro`],
      ...['--entrypoint', 'bash', ensureImage(), '-c', asPostgres, 'bash', start, join(installed, 'bin')],
    );
    const address = await docker('inspect', '-f', addressFormat, container);
    const log = async () => (await run('docker', ['logs', container])).output;
    await eventually('the old server', log, (text) => text.includes('ready to accept connections'), 60_000);
    return new OldServer(container, address, join(installed, 'bin'));
  }

  url(role = 'postgres', database = 'shop'): string {
    return `postgresql://${role}:${password}@${this.address}/${database}`;
  }

  async sql(text: string, url = this.url()): Promise<string> {
    const psql = [url, '-XAtq', '-v', 'ON_ERROR_STOP=1'];
    return (await mustRun(join(this.programs, 'psql'), psql, { input: text })).stdout.trimEnd();
  }

  /** Makes the database shop. @param scale pgbench's: 100,000 accounts each */
  async fill(scale: number): Promise<void> {
    const roles = `create role shop login password '${password}'; create role analyst`;
    await this.sql(`${roles}; create database shop owner shop`, this.url('postgres', 'postgres'));
    await mustRun(join(this.programs, 'pgbench'), ['--initialize', `--scale=${scale}`, this.url('shop')]);
    await this.sql(schema, this.url('shop'));
  }

  /** Runs pgbench as the application, until it loses its connections. @param directory for its script */
  async serve(directory: string): Promise<Ended> {
    const script = join(directory, 'workload.sql');
    writeFileSync(script, workload);
    const load = ['--client=4', '--rate=100', '--time=600', '--builtin=tpcb-like@19', `--file=${script}@1`];
    return run(join(this.programs, 'pgbench'), ['--no-vacuum', ...load, this.url('shop')], { deadline: 660_000 });
  }

  async remove(): Promise<void> {
    await docker('rm', '--force', '--volumes', this.container);
  }
}
