/** Orders a read on one server after a read on another, so that a difference between them cannot be replication lag. */
import { commandName } from '../../base/commands.mjs';
import type { Endpoint } from '../../cluster/endpoints.js';
import type { Clock } from '../lib/clock.js';
import { InterruptedError, messageOf, UserError } from '../lib/errors.js';
import { found, notYet, waitUntil } from '../lib/wait.js';
import type { Sql } from '../access/sql.js';

export interface Server {
  readonly container: string;
  readonly endpoint: Endpoint;
}

/** The verification cannot begin or go on, and has no result. */
export class AbandonedError extends UserError {}

// a query on a standby may hold up its replay for 30 s (max_standby_streaming_delay)
const deadlines = { query: 10_000, primary: 10_000, replay: 45_000 };
const fix = `see ${commandName('status')}`;

/** The message is flushed, so the standbys receive it and all earlier WAL even if nothing commits. */
const markSql = `
  select pg_catalog.pg_logical_emit_message(false, 'pgraft', '', true)::text as lsn
    from pgraft_get_cluster_status() where writable and promotion_term = $1`;

/** A transaction that writes WAL: a server of 19e392f ends the session that commits one without. */
const commitSql = "select pg_catalog.pg_logical_emit_message(true, 'pgraft', '')";

const replaySql = `
  select pg_last_wal_replay_lsn()::text as lsn, pg_last_wal_replay_lsn() >= $1 as reached,
         pg_is_wal_replay_paused() as paused`;

/** pg_xact_status() rejects a transaction that the standby has not heard of. */
const committedSql = `
  select array(select id::text from unnest($1::xid8[]) as id
                where case when id < pg_snapshot_xmax(pg_current_snapshot()) then pg_xact_status(id) = 'committed' end) as ids`;

const visibleSql = `
  select coalesce(bool_and(pg_visible_in_snapshot(id, pg_current_snapshot())), true) as visible
    from unnest($1::xid8[]) as id`;

export class Replay {
  constructor(
    private readonly sql: Sql,
    private readonly clock: Clock,
    private readonly primary: Server,
    private readonly term: number,
  ) {}

  /** @returns an LSN after everything that the primary has shown so far @throws AbandonedError if it is deposed */
  async mark(): Promise<string> {
    const probe = async () => {
      const row = await this.#row(this.primary, markSql, [this.term]);
      return row === undefined ? notYet(`it accepts no writes in term ${this.term}`) : found(String(row['lsn']));
    };
    const options = { deadline: deadlines.primary, fix: 'run it again when the cluster has a primary' };
    try {
      return await waitUntil(`the primary, ${this.primary.container}`, probe, { ...options, clock: this.clock });
    } catch (error) {
      throw error instanceof InterruptedError ? error : new AbandonedError(messageOf(error));
    }
  }

  /** @throws UserError when the standby's replay stands still before `lsn` */
  async reach(standby: Server, lsn: string): Promise<void> {
    const probe = async () => {
      const row = await this.#row(standby, replaySql, [lsn]);
      if (row?.['reached'] === true) return found(true);
      if (row?.['paused'] === true) throw new UserError('its replay is paused; call pg_wal_replay_resume() there');
      return notYet(`it has replayed up to ${String(row?.['lsn'])}`, { moving: String(row?.['lsn']) });
    };
    await waitUntil(`its replay to reach ${lsn}`, probe, {
      deadline: deadlines.replay,
      every: 1,
      fix,
      clock: this.clock,
    });
  }

  /**
   * Waits until the primary shows every commit that `standby` has shown so far. A standby shows a commit first: the
   * primary waits for the confirmations before it does.
   */
  async awaitCommitsOf(standby: Server): Promise<void> {
    // a snapshot lists only the transactions that are older than a finished one
    await this.#row(this.primary, commitSql);
    const running = await this.#row(
      this.primary,
      'select array(select pg_snapshot_xip(pg_current_snapshot())::text) as ids',
    );
    const committed = await this.#row(standby, committedSql, [running?.['ids']]);
    const probe = async () => {
      const row = await this.#row(this.primary, visibleSql, [committed?.['ids']]);
      return row?.['visible'] === true ? found(true) : notYet('they wait for the standbys');
    };
    await waitUntil('commits to be confirmed', probe, {
      deadline: deadlines.primary,
      every: 1,
      fix,
      clock: this.clock,
    });
  }

  async #row({ endpoint }: Server, text: string, values: readonly unknown[] = []) {
    const [row] = await this.sql.query(endpoint, text, { values, deadline: deadlines.query });
    return row;
  }
}
