/** Clients that give up on a slow statement and try it again, as the guide advises. They note every answer of a primary. */
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import type { Endpoint } from '../../../cluster/endpoints.js';
import { connectPrimary, openSession, type Session } from '../../support/primary-connection.js';
import { SessionLoop } from '../../support/session-loop.js';
import { application, type FaultCluster } from '../fault-cluster.js';
import { unhurried } from '../verify.js';
import { absent, type Operation, type Request } from './history.js';
import { onPrimary } from './on-primary.js';
import type { SideLoad } from './side-loads.js';

/** How each writer gives up: by a cancel request, or by `transaction_timeout`, which terminates its session. */
const writers = ['cancel', 'cancel', 'timeout'] as const;
/** Milliseconds. The retry has to arrive within the lease of a primary that is cut off. */
const slow = 250;
/** Milliseconds between two statements of a client. */
const pace = { writer: 100, reader: 200 };
/** A cancelled commit waits until it is confirmed, or its primary ends. */
const patience = { connect: 2_000, statement: 15_000 };
/** Of one write. Each unanswered one doubles the orders that the checker may have to try on its key. */
const attempts = 3;

const uniqueViolation = '23505';
const refused = '57P03';
const cancelRequestCode = 80_877_102;

const timelineColumn = "('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int AS timeline";

const now = () => Math.round(performance.now() * 1_000);

type Write = Exclude<Request, { kind: 'read' }>;
/** It gets the result of each request, or undefined for none. */
type Script<Result> = Generator<Request, Result, number | undefined>;

export class Retries {
  /** Of the last round, whose keys no other round uses. */
  history: Operation[] = [];
  #keys = 0;
  #values = 0;
  #lastWritten = 0;
  /** A primary's sessions end with it, so their timeline never changes. */
  readonly #timelines = new WeakMap<Session, number>();

  private constructor(private readonly cluster: FaultCluster) {}

  static async open(cluster: FaultCluster): Promise<Retries> {
    await onPrimary(cluster, ['CREATE TABLE IF NOT EXISTS register (key int PRIMARY KEY, value int NOT NULL)']);
    return new Retries(cluster);
  }

  begin(cancelled: () => void): SideLoad {
    this.history = [];
    this.#lastWritten = this.#keys + 1;
    const loops = [
      ...writers.map((manner) => this.#writer(manner, cancelled)),
      ...this.cluster.endpoints.map((endpoint) => this.#reader(endpoint)),
    ];
    return {
      end: async () => {
        await Promise.all(loops.map(async (loop) => loop.end()));
      },
    };
  }

  /** End the history with a read of each of its keys, which shows what was taken back. */
  async readAll(): Promise<void> {
    const keys = [...new Set(this.history.map(({ key }) => key))];
    const sent = now();
    const rows = await onPrimary<{ key: number; value: number | null; timeline: number }>(this.cluster, [
      `SELECT key, value, ${timelineColumn} FROM unnest('{${keys.join()}}'::int[]) AS key LEFT JOIN register USING (key)`,
    ]);
    for (const { key, value, timeline } of rows) {
      this.history.push({ kind: 'read', key, timeline, sent, answer: { at: now(), result: value ?? absent } });
    }
  }

  /** Each key has two writers: its own, and that of the next key. */
  *#script(): Script<never> {
    const first = this.#lastWritten;
    for (;;) {
      const key = ++this.#keys;
      const kind = key % 2 === 0 ? 'insert' : 'insert on conflict';
      yield* this.#write({ kind, key, expected: absent });
      for (const updated of key > first ? [key, key - 1] : [key]) {
        const expected = yield { kind: 'read', key: updated };
        if (expected === undefined) continue;
        yield* this.#write({ kind: expected === absent ? kind : 'update', key: updated, expected });
      }
    }
  }

  /** No value is sent twice, so a read tells which attempt took effect. */
  *#write(write: Omit<Write, 'value'>): Script<void> {
    for (let attempt = 0; attempt < attempts; attempt += 1) {
      if ((yield { ...write, value: ++this.#values }) !== undefined) return;
    }
  }

  #writer(manner: (typeof writers)[number], cancelled: () => void): SessionLoop {
    const { endpoints } = this.cluster;
    const script = this.#script();
    let request = script.next().value;
    let first = 0;
    const work = async (session: Session) => {
      if (manner === 'timeout' && !this.#timelines.has(session)) {
        await session.client.query(`SET transaction_timeout = ${slow}`);
      }
      const timeline = await this.#timelineOf(session);
      if (timeline === undefined) throw new Error('the server is in recovery');
      first = endpoints.indexOf(session.endpoint);
      const giveUp = () => {
        cancel(session);
        cancelled();
      };
      const timer = manner === 'cancel' ? setTimeout(giveUp, slow) : undefined;
      let result: number | undefined;
      try {
        result = await this.#ask(session, timeline, request);
      } finally {
        clearTimeout(timer);
        request = script.next(result).value;
      }
    };
    const open = async () =>
      connectPrimary(endpoints, application, { patience, first }).catch(async (error: unknown) => {
        await sleep(unhurried);
        throw error;
      });
    return new SessionLoop({ open, work, pause: pace.writer });
  }

  /** It stays with its server, so it asks a new primary in a session that was open, and a deposed one until that stops. */
  #reader(endpoint: Endpoint): SessionLoop {
    return new SessionLoop({
      open: async () => openSession(endpoint, application, { patience }),
      work: async (session) => {
        const timeline = await this.#timelineOf(session);
        if (timeline !== undefined) await this.#ask(session, timeline, { kind: 'read', key: this.#lastWritten });
      },
      pause: pace.reader,
      retry: unhurried,
    });
  }

  /** @returns undefined on a standby */
  async #timelineOf(session: Session): Promise<number | undefined> {
    if (!this.#timelines.has(session)) {
      const query = `SELECT ${timelineColumn} WHERE NOT pg_is_in_recovery()`;
      const [row] = (await session.client.query<{ timeline: number }>(query)).rows;
      if (row !== undefined) this.#timelines.set(session, row.timeline);
    }
    return this.#timelines.get(session);
  }

  async #ask({ client }: Session, timeline: number, request: Request): Promise<number> {
    const operation = { ...request, timeline, sent: now() };
    if (request.kind !== 'read') this.#lastWritten = request.key;
    try {
      const result = await execute(client, request);
      this.history.push({ ...operation, answer: { at: now(), result } });
      return result;
    } catch (error) {
      // A refused commit is promised not to have happened. It is left out, so nothing would explain a read of its value.
      if (request.kind !== 'read' && !isError(error, refused)) this.history.push(operation);
      throw error;
    }
  }
}

async function execute(client: pg.Client, request: Request): Promise<number> {
  const insert = 'INSERT INTO register VALUES ($1, $2)';
  const write = async (text: string, ...values: number[]) =>
    (await client.query(text, [request.key, ...values])).rowCount ?? 0;
  switch (request.kind) {
    case 'read': {
      const { rows } = await client.query<{ value: number }>('SELECT value FROM register WHERE key = $1', [
        request.key,
      ]);
      return rows[0]?.value ?? absent;
    }
    case 'insert':
      return write(insert, request.value).catch((error: unknown) => {
        if (isError(error, uniqueViolation)) return 0;
        throw error;
      });
    case 'insert on conflict':
      return write(`${insert} ON CONFLICT DO NOTHING`, request.value);
    case 'update':
      return write('UPDATE register SET value = $2 WHERE key = $1 AND value = $3', request.value, request.expected);
  }
}

function isError(error: unknown, code: string): boolean {
  return error instanceof pg.DatabaseError && error.severity === 'ERROR' && error.code === code;
}

/** The protocol's CancelRequest. node-postgres has no public call for it. */
function cancel({ client, endpoint }: Session): void {
  const { processID, secretKey } = client as pg.Client & { processID: number; secretKey: number };
  const message = Buffer.alloc(16);
  for (const [index, field] of [message.length, cancelRequestCode, processID, secretKey].entries()) {
    message.writeInt32BE(field, 4 * index);
  }
  const socket = connect(endpoint.port, endpoint.host);
  const close = () => socket.destroy();
  socket.on('error', close).setTimeout(patience.connect, close).end(message);
}
