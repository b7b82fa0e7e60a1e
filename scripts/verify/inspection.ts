/** One run of the checks: the servers that take part, what was found, and when an error counts. */
import { unlessAborted } from '../lib/cancellation.js';
import { codeOf, messageOf } from '../lib/errors.js';
import type { SessionOptions, Sql } from '../access/sql.js';
import type { Replay, Server } from './replay.js';
import { isSame, type Check, type Finding, type Gap } from '../access/verification.js';
import type { Jobs } from './jobs.js';
import { openPool } from './session-pool.js';

/** What a check looks at. */
export interface Subject {
  readonly check: Check;
  readonly database?: string;
  readonly relation?: string;
  /** Asks the primary whether it is still there. @default - it cannot be dropped */
  readonly exists?: () => Promise<boolean>;
}

/** Thrown by a check for damage that PostgreSQL reports without an error. */
export class Damage extends Error {}

export interface InspectionTools {
  readonly replay: Pick<Replay, 'mark' | 'reach' | 'awaitCommitsOf'>;
  /** Opens sessions as the superuser. */
  readonly open: (options: SessionOptions) => Sql;
  /** Aborted by Ctrl-C, or by an error that ends the run. */
  readonly stop: AbortController;
}

/** Concurrent DDL and recovery conflicts cause errors, too, but not the same one each time. */
const attempts = 3;
/** Milliseconds; it writes up to all of shared_buffers. */
const checkpointDeadline = 1_800_000;

export const checkSettings = {
  // the sessions are the superuser's, in databases whose owners can create functions and operators
  // pg_temp would come first if it were not named, and older releases of PostgreSQL let an index's function create types there
  search_path: 'pg_catalog,pg_temp',
  // query-reader.ts compares rows as text
  extra_float_digits: '3',
  lc_monetary: 'C',
  // two errors are known only by their text
  lc_messages: 'C',
  zero_damaged_pages: 'off',
  ignore_checksum_failure: 'off',
  enable_tidscan: 'on',
  enable_seqscan: 'off',
  max_parallel_workers_per_gather: '0',
  jit: 'off',
  maintenance_work_mem: '64MB',
  lock_timeout: '5s',
  // ends a long check when this process is gone
  client_connection_check_interval: '1s',
};

export class Inspection {
  readonly findings: Finding[] = [];
  readonly gaps: Gap[] = [];
  readonly limits: string[] = [];
  #standbys: readonly Server[];

  constructor(
    readonly primary: Server,
    standbys: readonly Server[],
    readonly tools: InspectionTools,
    readonly jobs: Jobs,
  ) {
    this.#standbys = standbys;
  }

  /** The standbys that still take part. */
  get standbys(): readonly Server[] {
    return this.#standbys;
  }

  get servers(): readonly Server[] {
    return [this.primary, ...this.#standbys];
  }

  /** Runs `work` with sessions of its own, which Ctrl-C interrupts unless `lasting`. */
  async withSessions<T>(
    { lasting = false, ...options }: SessionOptions & { readonly lasting?: boolean },
    work: (sql: Sql) => Promise<T>,
  ): Promise<T> {
    const sql = openPool(() => this.tools.open({ ...options, settings: { ...checkSettings, ...options.settings } }));
    const query: Sql['query'] = async (...args) => unlessAborted(this.tools.stop.signal, sql.query(...args));
    try {
      return await work(lasting ? sql : { ...sql, query });
    } finally {
      sql.close();
    }
  }

  /** Waits until the standbys have replayed all that the primary has shown. One that does not is left out from now on. */
  async catchUp(): Promise<void> {
    const { replay, stop } = this.tools;
    const lsn = await replay.mark();
    const wait = async (standby: Server) => {
      try {
        await replay.reach(standby, lsn);
      } catch (error) {
        stop.signal.throwIfAborted();
        this.leaveOut(standby, messageOf(error));
      }
    };
    await Promise.all(this.#standbys.map(wait));
  }

  /** Ends the checks of a standby, which makes the result incomplete. */
  leaveOut(standby: Server, problem: string): void {
    this.#standbys = this.#standbys.filter((other) => other !== standby);
    addOnce(this.gaps, { server: standby.container, problem });
  }

  /**
   * Has every server write its changed pages. A standby can only repeat a checkpoint of the primary.
   *
   * @returns the servers that did
   */
  async checkpoint(): Promise<Server[]> {
    return this.withSessions({}, async (sql) => {
      const flush = async ({ endpoint }: Server) => sql.query(endpoint, 'checkpoint', { deadline: checkpointDeadline });
      const first = await this.ask([this.primary], { check: 'pages' }, flush);
      await this.catchUp();
      const others = await this.ask(this.#standbys, { check: 'pages' }, flush);
      return first.size === 0 ? [] : [this.primary, ...others.keys()];
    });
  }

  /**
   * Runs `work` on `servers` in parallel. An error that persists becomes a finding if it means damage, and otherwise a
   * gap.
   *
   * @returns the answers of the servers on which it succeeded; none if the subject was dropped meanwhile
   */
  async ask<T>(
    servers: readonly Server[],
    subject: Subject,
    work: (server: Server) => Promise<T>,
  ): Promise<Map<Server, T>> {
    const answers = new Map<Server, T>();
    const errors = new Map<Server, unknown>();
    const pending = () => servers.filter((server) => this.servers.includes(server) && !answers.has(server));
    const attempt = async (server: Server) => {
      try {
        answers.set(server, await work(server));
      } catch (error) {
        errors.set(server, error);
      }
    };
    for (let count = 0; count < attempts; count += 1) {
      await Promise.all(pending().map(attempt));
      this.tools.stop.signal.throwIfAborted();
      if (pending().length === 0) break;
      if ((await subject.exists?.()) === false) return new Map();
      await this.catchUp();
    }
    for (const server of pending()) {
      const error = errors.get(server);
      const about = this.about(server, subject, messageOf(error));
      if (!isDamage(error)) addOnce(this.gaps, about);
      // an error is no difference between servers
      else addOnce(this.findings, about.check === 'contents' ? { ...about, check: 'table' } : about);
    }
    return new Map([...answers].sort(([one], [other]) => servers.indexOf(one) - servers.indexOf(other)));
  }

  /** Records that `subject` was not checked on `servers`, unless it was dropped meanwhile. */
  async skip(servers: readonly Server[], subject: Subject, why: string): Promise<void> {
    if (servers.length === 0 || (await subject.exists?.()) === false) return;
    for (const server of servers) addOnce(this.gaps, this.about(server, subject, why));
  }

  /** Sorts the findings and gaps that have a rank among themselves, since jobs end in any order. */
  arrange(rankOf: (one: Gap) => number | undefined): void {
    const arrange = (list: Gap[]) => {
      const ranked = list.filter((one) => rankOf(one) !== undefined);
      ranked.sort((one, other) => (rankOf(one) ?? 0) - (rankOf(other) ?? 0)).reverse();
      for (const [index, one] of list.entries()) if (rankOf(one) !== undefined) list[index] = ranked.pop() ?? one;
    };
    arrange(this.findings);
    arrange(this.gaps);
  }

  about({ container }: Server, { check, database, relation }: Subject, problem: string): Finding {
    return {
      check,
      server: container,
      ...(database !== undefined && { database }),
      ...(relation !== undefined && { relation }),
      problem,
    };
  }
}

/** Several jobs can meet the same fault, and a resumed run repeats those that were under way. */
export function addOnce<T extends Gap>(list: T[], one: T): void {
  if (!list.some((other) => isSame(one, other))) list.push(one);
}

/** SQLSTATE classes XX (corrupted data or index, internal error) and 58 (a file is missing or unreadable). */
function isDamage(error: unknown): boolean {
  // an internal error, but a sound row causes it if its text exceeds a gigabyte
  if (/^invalid memory alloc request size \d{10}$/.test(messageOf(error))) return false;
  return error instanceof Damage || /^(XX|58)/.test(codeOf(error));
}

/** Milliseconds for a statement that reads so many bytes: enough for a disk that delivers one megabyte a second. */
export function deadlineFor(bytes = 0): number {
  return Math.min(60_000 + Math.round(bytes / 1_000), 2 ** 31 - 1);
}
