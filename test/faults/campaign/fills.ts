/** The ways in which the disks fill although no single statement is too large. */
import { messageOf } from '../../../scripts/lib/errors.js';
import { eventually } from '../../support/eventually.js';
import { connectPrimary } from '../../support/primary-connection.js';
import { application, superuser, type FaultCluster } from '../fault-cluster.js';
import { subscriptionErrorsIn } from './alarms.js';
import { onPrimary } from './on-primary.js';
import { codeOf, diskFull, promotionOf } from './overflow.js';
import type { FillName } from './oversized.js';
import type { Publisher } from './publisher.js';

/** Why a write did not happen. */
export interface Stop {
  /** It was `refused` with 53100, or a subscription `waits` for room. Another fault may have caused any `other` stop. */
  readonly kind: 'refused' | 'waits' | 'other';
  readonly message: string;
}

export interface Fill {
  /** Before the disks are filled. */
  prepare(): Promise<unknown>;
  /** Writes the next part. @returns undefined if all of it was written */
  write(): Promise<Stop | undefined>;
  /** Once there is room again. @returns a sentence for each broken promise */
  judge(): Promise<string[]>;
  /** Gives back what was written. */
  remove(): Promise<unknown>;
}

const deadline = 120_000;
const patience = { connect: 5_000, statement: deadline };
/** Of one transaction, which is less than any that the reserve ends. */
const kilobytes = 400;
/** Transactions in one session. */
const batch = 30;
/** An upload makes a round trip for every 8 kB, and may have to write most of a gigabyte. */
const uploadSeconds = 230;

export function fillOf(name: FillName, cluster: FaultCluster, publisher: Publisher): Fill {
  switch (name) {
    case 'small transactions':
      return smallTransactions(cluster);
    case 'large objects':
      return largeObjects(cluster, publisher);
    case 'a subscription':
      return subscription(cluster, publisher);
  }
}

function smallTransactions(cluster: FaultCluster): Fill {
  const drop = 'DROP TABLE IF EXISTS filled';
  const insert = `INSERT INTO filled SELECT repeat('x', 1000) FROM generate_series(1, ${kilobytes})`;
  const insertBatch = async () => {
    const session = await connectPrimary(cluster.endpoints, application, { patience });
    try {
      for (let done = 0; done < batch; done += 1) await session.client.query(insert);
    } finally {
      session.destroy();
    }
  };
  return {
    prepare: async () => onPrimary(cluster, [drop, 'CREATE TABLE filled (line text)']),
    write: async () =>
      insertBatch().then(
        () => undefined,
        (error: unknown): Stop => ({
          kind: codeOf(error) === diskFull ? 'refused' : 'other',
          message: messageOf(error),
        }),
      ),
    judge: async () => Promise.resolve([]),
    remove: async () => onPrimary(cluster, [drop]),
  };
}

/**
 * libpq sends them by the protocol's function calls, which node's driver cannot make. So psql does, on the one machine that no
 * fault breaks. The first object has no end, and the others are small.
 */
function largeObjects(cluster: FaultCluster, publisher: Publisher): Fill {
  const drop = 'DROP DATABASE IF EXISTS uploads WITH (FORCE)';
  const small = '/tmp/upload';
  const hosts = cluster.servers.map(({ node }) => node.address).join(',');
  const connection = `host=${hosts} dbname=uploads user=${application.user} target_session_attrs=read-write connect_timeout=5`;
  const psql = [
    ...['env', `PGPASSWORD=${application.password}`, 'timeout', String(uploadSeconds)],
    ...['psql', '-Xq', '-v', 'ON_ERROR_STOP=1', '-v', 'VERBOSITY=verbose', '--dbname', connection],
  ];
  const upload = async (files: readonly string[]): Promise<Stop | undefined> => {
    const { status, stderr } = await publisher.run(...psql, ...files.flatMap((file) => ['-c', `\\lo_import ${file}`]));
    if (status === 0) return undefined;
    const message = /(ERROR|FATAL|error): .*/.exec(stderr)?.[0] ?? `psql ended with status ${status}`;
    return { kind: message.includes(`${diskFull}:`) ? 'refused' : 'other', message };
  };
  let hasBegun = false;
  const objections: string[] = [];
  const uploadEndless = async () => {
    const promotion = await promotionOf(cluster);
    const stop = await upload(['/dev/urandom']);
    hasBegun = true;
    if (stop?.kind !== 'refused' && (await promotionOf(cluster)) === promotion)
      objections.push(
        `an endless large object was not ended with SQLSTATE ${diskFull}: ${stop?.message ?? 'no error'}`,
      );
    return stop;
  };
  return {
    prepare: async () => {
      await publisher.run('dd', 'if=/dev/urandom', `of=${small}`, 'bs=1k', `count=${kilobytes}`);
      await onPrimary(cluster, [drop, `CREATE DATABASE uploads OWNER ${application.user}`], superuser);
    },
    write: async () => (hasBegun ? upload(Array.from({ length: batch }, () => small)) : uploadEndless()),
    judge: async () => Promise.resolve(objections),
    remove: async () => onPrimary(cluster, [drop], superuser),
  };
}

/** The publisher stays only a little ahead, so that the rest fits once a table is dropped. */
function subscription(cluster: FaultCluster, publisher: Publisher): Fill {
  const begun = new Date();
  const inApplication = { ...superuser, database: application.database };
  // The lines are stored apart from their rows. Reading them would log each of their pages.
  const query = `
    SELECT count(*)::int AS rows, count(DISTINCT id)::int AS ids, coalesce(max(id), 0) AS newest,
           count(*) FILTER (WHERE octet_length(line) = ${kilobytes * 1000})::int AS complete,
           EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'PgraftRoom') AS waits
    FROM flood`;
  type Found = Record<'rows' | 'ids' | 'newest' | 'complete', number> & { waits: boolean };
  const look = async () => {
    const [found] = await onPrimary<Found>(cluster, [query], inApplication);
    if (found === undefined) throw new Error('the count of the rows of flood has no row');
    return found;
  };
  let sent = 0;
  return {
    prepare: async () => Promise.resolve(),
    write: async () => {
      const { newest, waits } = await look();
      const message = `the subscription ${waits ? 'waits for room with' : 'has'} ${newest} of ${sent} rows`;
      if (waits || sent - newest > batch) return { kind: waits ? 'waits' : 'other', message };
      const rows = Array.from({ length: batch }, (_, index) => `${sent + 1 + index}, repeat('x', ${kilobytes * 1000})`);
      await publisher.send(rows.map((row) => `INSERT INTO flood VALUES (${row}) ON CONFLICT DO NOTHING`));
      sent += batch;
      return undefined;
    },
    judge: async () => {
      const what = `the subscription to go on to row ${sent}`;
      const { rows, ids, complete } = await eventually(what, look, ({ newest }) => newest === sent, deadline);
      const logs = await Promise.all(cluster.servers.map(async (server) => server.log(begun)));
      return [
        ...logs.flatMap(subscriptionErrorsIn).map((error) => `the subscription got an error: ${error}`),
        ...([rows, ids, complete].every((count) => count === sent)
          ? []
          : [`of ${sent} rows, the subscription has ${rows}, with ${ids} ids and ${complete} complete lines`]),
      ];
    },
    remove: async () => {
      await publisher.send(['TRUNCATE flood']);
      await onPrimary(cluster, ['TRUNCATE flood'], inApplication);
    },
  };
}
