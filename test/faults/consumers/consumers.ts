/** Real consumers of the table `writes`, set up by the blocks of the guide's page. */
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { ensureImage } from '../../support/image.js';
import { blockIn } from '../../support/page-blocks.js';
import { docker, mustRun, run } from '../../support/shell.js';
import { deadline, type Site } from './site.js';

export const page = 'guide/change-streams.md';

export interface Consumer {
  readonly slot: string;
  /** Makes its slot at the first call. */
  start(): Promise<void>;
  stop(): Promise<void>;
  /** Ids of the rows that it has got, with repetitions. */
  rows(): Promise<number[]>;
  log(): Promise<string>;
  remove(): Promise<void>;
}

/** Waits until `consumer` has every row that is acknowledged by now, and expects none that the cluster lacks. */
export async function expectComplete(consumer: Consumer, site: Site, first: number): Promise<void> {
  const acknowledged = site.acknowledged(first);
  expect(acknowledged).not.toEqual([]);
  const newest = acknowledged.at(-1) ?? 0;
  // clients commit in any order, but each has one row under way
  const hasPassed = (rows: Set<number>) => rows.has(newest) && acknowledged.slice(-100).every((id) => rows.has(id));
  const look = async () => new Set(await consumer.rows());
  const rows = await eventually(`${consumer.slot} to get row ${newest}`, look, hasPassed, deadline);
  expect(
    acknowledged.filter((id) => !rows.has(id)),
    `acknowledged rows that ${consumer.slot} missed`,
  ).toEqual([]);
  // a commit is streamed when it is confirmed, and visible a moment later
  const lacking = async () => {
    const present = await site.present();
    return [...rows].filter((id) => !present.has(id));
  };
  await eventually(`the cluster to have every row of ${consumer.slot}`, lacking, (ids) => ids.length === 0, 10_000);
}

/** A container with PostgreSQL's programs, which reaches the session address on loopback. */
async function runContainer(name: string, url: string, script: string): Promise<void> {
  const options = ['--network', 'host', '--init', '--no-healthcheck', '--user', 'postgres', '--workdir', '/tmp'];
  // only its owner can read the CA's file, so the container gets a copy
  const ca = new URL(url).searchParams.get('sslrootcert');
  if (ca !== null) options.push('--env', `CA=${readFileSync(ca, 'utf8')}`);
  options.push('--env', `URL=${url.replace(/sslrootcert=[^&]*/, 'sslrootcert=/tmp/ca.crt')}`);
  const command = ['--entrypoint', 'bash', ensureImage(), '-ec', `echo "$CA" >ca.crt; ${script}`];
  await docker('run', '--detach', '--name', name, ...options, ...command);
}

abstract class ContainedConsumer {
  protected isMade = false;

  constructor(
    protected readonly container: string,
    protected readonly url: string,
  ) {}

  async stop(): Promise<void> {
    await docker('stop', this.container);
  }

  async log(): Promise<string> {
    return (await run('docker', ['logs', '--tail', '40', this.container])).output;
  }

  async remove(): Promise<void> {
    await run('docker', ['rm', '--force', '--volumes', this.container]);
  }
}

export class Recvlogical extends ContainedConsumer implements Consumer {
  readonly slot = 'audit';

  async start(): Promise<void> {
    const [create, stream] = blockIn(page, 'pg_recvlogical').split('\n');
    const script = `[[ -e changes.txt ]] || { ${create}; touch changes.txt; }; exec ${stream}`;
    await (this.isMade ? docker('start', this.container) : runContainer(this.container, this.url, script));
    this.isMade = true;
  }

  async rows(): Promise<number[]> {
    const text = await docker('exec', this.container, 'cat', 'changes.txt');
    return [...text.matchAll(/^table public\.writes: INSERT: id\[bigint\]:(\d+) /gm)].map(([, id]) => Number(id));
  }
}

export class Subscriber extends ContainedConsumer implements Consumer {
  readonly slot = 'reports';

  async start(): Promise<void> {
    const script = `[[ -e data ]] || initdb --pgdata data --no-sync --auth trust >/dev/null
      exec postgres -D data -c listen_addresses= -c unix_socket_directories=/tmp -c wal_retrieve_retry_interval=1s`;
    await (this.isMade ? docker('start', this.container) : runContainer(this.container, this.url, script));
    await eventually('the subscriber to start', async () => this.#sql('select 1'), Boolean, deadline);
    if (this.isMade) return;
    this.isMade = true;
    await this.#sql(`create table writes (id bigint, client int, sent_at float8, promotion_term bigint, server int);
      ${blockIn(page, 'A subscription', 'sql')}`);
  }

  async rows(): Promise<number[]> {
    return (await this.#sql('select id from writes')).split('\n').filter(Boolean).map(Number);
  }

  async #sql(input: string): Promise<string> {
    const psql = ['psql', '-XAtq', '-h', '/tmp', '-v', 'ON_ERROR_STOP=1', '-v', `url=${this.url}`];
    return (await mustRun('docker', ['exec', '--interactive', this.container, ...psql], { input })).stdout;
  }
}
