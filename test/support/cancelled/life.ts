/** A cluster from its first deploy to its destroy. Each operation is cancelled once, and the next jobs must finish it. */
import { expect } from 'vitest';
import { eventually, happensWithin, wide } from '../eventually.js';
import { rerunAsAdvised } from './advice.js';
import { Client, promisedGap } from './client.js';
import type { Job } from './job.js';
import { cancelText, hasCome, type Cancel, type Operation } from './moments.js';
import type { Pipeline } from './pipeline.js';

interface Shape {
  readonly servers: number;
  readonly connections: number;
}

/** Three jobs of ten minutes at most, after a deploy that prepares the case. */
export const caseTimeout = 45 * 60_000;
const destroyLine = 'exec node_modules/.bin/cdktf destroy --auto-approve';
const voters = 'select count(*), count(*) filter (where voter) from pgraft_get_nodes()';

export class Life {
  #client: Client | undefined;
  /** What the last case has left; `unknown` if it failed. */
  #standing: Shape | 'nothing' | 'unknown' = 'nothing';
  readonly #courses: Record<Operation, readonly [before: Shape | 'nothing', after: Shape | 'nothing']>;

  /** @param added the servers that growth adds @param lowers whether the limit that the roll raises is lowered again */
  constructor(
    private readonly pipeline: Pipeline,
    { added, lowers }: { readonly added: number; readonly lowers: boolean },
  ) {
    const [first, raised] = [
      { servers: 3, connections: 100 },
      { servers: 3, connections: 150 },
    ];
    const small = lowers ? first : raised;
    const large = { ...small, servers: 3 + added };
    this.#courses = {
      'first deploy': ['nothing', first],
      roll: [first, raised],
      'lowered limit': [raised, first],
      growth: [small, large],
      shrinking: [large, small],
      destroy: [small, 'nothing'],
    };
  }

  /** A case that runs alone, or after a failed one, gets a new cluster. */
  async take(operation: Operation, cancel: Cancel, label: string): Promise<void> {
    const [before, after] = this.#courses[operation];
    const title = `${label}, ${operation}, ${cancelText(cancel)}`;
    if (this.#standing !== before) await this.pipeline.explaining(`before ${title}`, async () => this.#renew(before));
    this.#standing = 'unknown';
    const start = performance.now();
    const seen = { gap: 'no write promised', commands: [] as string[], end: 'FAILED' };
    try {
      await this.pipeline.explaining(title, async () => {
        if (after === 'nothing') await this.end();
        else this.#declare(after);
        const flags = operation === 'shrinking' ? ['--allow-dangerous'] : [];
        const line = after === 'nothing' ? destroyLine : this.pipeline.deployLine(...flags);
        const job = await this.pipeline.job(line, cancel);
        await this.pipeline.noteWorld('after the cancel');
        const cancelled = expectCutShort(job);
        // cdktf 0.21 exits with 0 after SIGTERM
        if (after === 'nothing') expect(await this.pipeline.addresses(), 'what the destroy has left').not.toEqual([]);
        else expect(job.status, 'the status of a cancelled job').not.toBe(0);

        const isJustFormed = before === 'nothing' && hasCome(['Join', 'Creation complete'], job.output);
        if (isJustFormed || this.#client !== undefined) {
          seen.gap = 'no write';
          const gap = await (this.#client?.awaitWrites(cancelled) ?? this.#writeFirstRow());
          seen.gap = `${(gap / 1000).toFixed(1)} s without a write`;
          expect(gap, 'milliseconds without a write').toBeLessThanOrEqual(promisedGap);
        }

        await this.#resume(line, seen.commands);
        await (after === 'nothing' ? this.#expectNothing() : this.#expectCluster(after));
        if (isJustFormed) expect(await this.#sql('select n from first_row')).toBe('1');
      });
      this.#standing = after;
      seen.end = 'passed';
    } finally {
      const seconds = Math.round((performance.now() - start) / 1000);
      console.log(
        `${title}: ${seen.gap}; commands: ${seen.commands.join(' && ') || 'none'}; ${seen.end} in ${seconds} s`,
      );
    }
  }

  /** Ends the application. */
  async end(): Promise<void> {
    await this.#client?.end();
    this.#client = undefined;
  }

  #declare({ servers, connections }: Shape): void {
    const postgresSettings = { shared_buffers: '32MB', max_connections: connections };
    this.pipeline.declare(servers, { postgresSettings, roles: { analyst: { readOnly: ['app'] } } });
  }

  async #renew(shape: Shape | 'nothing'): Promise<void> {
    const { pipeline } = this;
    this.#standing = 'unknown';
    await this.end();
    await pipeline.engines.removeAll();
    await pipeline.loseState();
    if (shape === 'nothing') return;
    this.#declare(shape);
    await pipeline.must('deploy');
    this.#client = await Client.begin(pipeline);
  }

  /** No application has its password before the first deploy has ended. @returns the milliseconds that it took */
  async #writeFirstRow(): Promise<number> {
    // the update needs a commit, also if an attempt without an answer has made the table
    const write = 'create table if not exists first_row as select 1 as n; update first_row set n = 1';
    const attempt = async () => this.#sql(write).catch(() => undefined);
    return (await happensWithin('a write', promisedGap, attempt)).took;
  }

  /** Runs the job again, and what it prints if it fails. @param typed gets those commands */
  async #resume(line: string, typed: string[]): Promise<void> {
    const { pipeline } = this;
    const type = async (command: string) => {
      typed.push(command);
      expect(command).not.toMatch(/(^|\s)docker\s/);
      // Terraform needs the directory that the command before it has prepared
      return command.includes(' -chdir=') ? pipeline.step(command) : pipeline.job(command);
    };
    await rerunAsAdvised(pipeline.stack, async () => pipeline.job(line), type);
  }

  async #expectCluster({ servers, connections }: Shape): Promise<void> {
    const { pipeline } = this;
    await pipeline.expectEmptyPlan();
    expect(await pipeline.must('status')).toContain(`Cluster is healthy: ${servers} of ${servers} servers up`);
    expect(await this.#sql(voters), 'members and voters').toBe(`${servers}|${servers}`);
    const inForce = `select current_setting('max_connections'), failover_enabled, to_regrole('analyst') from pgraft_get_cluster_status()`;
    for (const server of await pipeline.engines.servers())
      expect(await server.sql(inForce), server.name).toBe(`${connections}|t|analyst`);
    this.#client ??= await Client.begin(pipeline);
    await this.#client.expectRows(servers);
  }

  async #expectNothing(): Promise<void> {
    const { pipeline } = this;
    expect(await pipeline.addresses()).toEqual([]);
    // the container of the lock ends a moment after its Terraform
    await eventually(
      'Docker to have nothing',
      async () => pipeline.engines.objects(),
      (left) => left.length === 0,
      wide,
    );
  }

  async #sql(text: string): Promise<string> {
    return (await this.pipeline.engines.primary()).sql(text);
  }
}

/** @returns when it was cancelled */
function expectCutShort({ cancelled, status, output }: Job): number {
  if (cancelled === undefined) throw new Error(`the job ended with status ${status} before its moment came`);
  expect(/(Apply|Destroy) complete!/.exec(output)?.[0], 'the end of a cancelled job').toBeUndefined();
  return cancelled;
}
