/** A statement that does not fit, on disks with unequal room. It has to fail, and the cluster has to go on without more room. */
import { messageOf } from '../../../scripts/lib/errors.js';
import { eventually } from '../../support/eventually.js';
import { everyStandbyReplayed } from '../../support/missing-rows.js';
import { connectPrimary, openSession } from '../../support/primary-connection.js';
import { SessionLoop } from '../../support/session-loop.js';
import type { WriteLoad } from '../../support/write-load.js';
import { application, superuser, type FaultCluster, type FaultServer } from '../fault-cluster.js';
import { during, type Fault } from '../fault.js';
import { goesOn, unhurried, whole } from '../verify.js';
import { refill } from './ageing.js';
import { onPrimary } from './on-primary.js';
import {
  dropOversized,
  freeSpaceFor,
  leavesFilesInCrash,
  oversized,
  type Overflow,
  type Oversized,
  type OversizedName,
} from './oversized.js';
import { despiteFailovers } from './own-failovers.js';

const deadline = 120_000;
const patience = { connect: 5_000, statement: deadline };
const directory = '/var/lib/postgresql';
/** Megabytes by which the statement exceeds its server's free space, which grows when a checkpoint removes WAL. */
const excess = 256;
/** Megabytes that the other clients may add to the data during the round. */
const othersAdd = 64;
/** Megabytes of a statement that fits, and is large enough to be ended by a server that is still short of room. */
const fitting = 24;
export const diskFull = '53100';
export const namesServer = /the disk of server \S+ is short of room/;
const conflictWithRecovery = '40001';
/** The kernel's words: the disk was full before anybody ended the statement. */
const noSpace = /No space left on device/;

export interface OverflowSetting {
  readonly cluster: FaultCluster;
  readonly load: WriteLoad;
  readonly signal: AbortSignal;
  /** The servers by their positions. */
  readonly ordered: readonly FaultServer[];
  /** The servers that `beside` breaks. */
  readonly victims: readonly FaultServer[];
  /** Makes and heals the round's other faults. It is called as the statement begins. */
  readonly beside: () => Promise<void>;
  /** Hears of the statement once it has ended. */
  readonly tell: (what: string) => void;
  /** Hears of each broken promise that leaves the cluster running. */
  readonly object: (sentence: string) => void;
}

/** Where a statement runs. */
type Place = 'primary' | 'needed standby' | 'spare standby';

interface Ending {
  /** Undefined if the statement succeeded, or no server answered. */
  readonly code: string | undefined;
  readonly message: string;
}

/** @throws UserError when the cluster does not recover beside the fillers */
export async function playOverflow(overflow: Overflow<OversizedName>, setting: OverflowSetting): Promise<void> {
  const { cluster, ordered, victims, signal, tell, object } = setting;
  const position = overflow.statement === 'temporary files' ? (overflow.tight[0] ?? 0) : 0;
  const server = ordered[position] as FaultServer;

  await onPrimary(cluster, ['TRUNCATE burst', dropOversized]);
  const [{ size }, data] = await Promise.all([measureDisk(server), largestData(cluster)]);
  const free = ordered.map((_, index) => freeSpaceFor(overflow, index, size, data));
  const statement = oversized(overflow.statement, (free[position] ?? 0) + excess);
  await onPrimary(cluster, [dropOversized, ...statement.prepare]);
  const dataBefore = await largestData(cluster);

  const fillers = leaveFree(ordered, free);
  await during(fillers, async () => {
    const [begun, promotion] = [new Date(), await promotionOf(cluster)];
    // The remedy does not wait for the other faults: a standby may need it before its own fault can be healed.
    const fail = async () => {
      const ending = await run(statement, server, signal);
      if (signal.aborted) return ending;
      tell(`${overflow.statement} on ${server.name}, with ${fillers.what}: ${ending.message}`);
      await onPrimary(cluster, statement.remedy);
      return ending;
    };
    const small = writeLittle(cluster, object);
    const both = [fail(), setting.beside()] as const;
    await Promise.allSettled(both);
    await small.end();
    const [ending] = await Promise.all(both);
    if (signal.aborted) return;

    // a busy machine makes failovers of its own, but one for a full disk is what the reserve has to prevent
    const isDeposed = (await promotionOf(cluster)) !== promotion;
    const ranFull = isDeposed && noSpace.test(await (ordered[0] as FaultServer).log(begun));
    if (ranFull) object(`the primary's disk ran full during ${overflow.statement}`);
    const place = position === 0 ? 'primary' : ordered.length > 2 ? 'spare standby' : 'needed standby';
    if (!isExpected(ending, isDeposed || victims.includes(server), place)) {
      object(`${overflow.statement} was not ended at a reserve, with SQLSTATE ${diskFull}: ${ending.message}`);
    }
    // What such a failover leaves behind is for an operator to remove, and until then the data need not fit.
    const isUnplanned = isDeposed && !ranFull && !victims.includes(server);
    if (isUnplanned && leavesFilesInCrash(overflow.statement)) return;
    await recovers(setting, dataBefore);
  });
  if (!signal.aborted) await onPrimary(cluster, [dropOversized]);
}

/**
 * A standby that the majority can spare ends no statement at its reserve (R52), so its query may meet a full disk.
 *
 * @param isDisturbed another fault may have ended the statement first
 */
function isExpected({ code, message }: Ending, isDisturbed: boolean, place: Place): boolean {
  if (noSpace.test(message)) return place === 'spare standby';
  if (code === diskFull) return namesServer.test(message);
  return isDisturbed || (place !== 'primary' && code === conflictWithRecovery);
}

/** All servers are back, the statement's files are gone on each, and small and large writes succeed. */
export async function recovers({ cluster, load }: OverflowSetting, dataBefore: number): Promise<void> {
  await goesOn(load, deadline);
  await whole(cluster, deadline, unhurried);
  const most = Math.ceil(dataBefore + othersAdd);
  const look = async () => Promise.all(cluster.servers.map(dataOf));
  const isBack = (sizes: readonly number[]) => sizes.every((size) => size <= most);
  await eventually(`the data of every server to shrink to ${most} MB again`, look, isBack, deadline);
  await onPrimary(cluster, refill({ megabytes: fitting, rows: 'wide' }));
  await whole(cluster, deadline, unhurried);
}

async function run({ settings, text }: Oversized, server: FaultServer, signal: AbortSignal): Promise<Ending> {
  try {
    const session = await openSession(server.endpoint, application, { patience, signal });
    try {
      for (const statement of [...settings, text]) await session.client.query(statement);
    } finally {
      session.destroy();
    }
    return { code: undefined, message: 'it succeeded' };
  } catch (error) {
    return { code: codeOf(error), message: messageOf(error) };
  }
}

/** Small transactions that are nearly always open, so that a server which ends the wrong writer would hit one. */
function writeLittle({ endpoints }: FaultCluster, object: (sentence: string) => void): SessionLoop {
  return new SessionLoop({
    open: async (first) => connectPrimary(endpoints, application, { patience, first }),
    work: async ({ client }) => {
      await client.query('INSERT INTO burst VALUES (0); SELECT pg_sleep(0.2)').catch((error: unknown) => {
        if (codeOf(error) === diskFull) object(`a transaction of one row was ended: ${messageOf(error)}`);
        throw error;
      });
    },
    retry: unhurried,
  });
}

export function codeOf(error: unknown): string | undefined {
  return (error as { code?: string }).code;
}

/** @param free megabytes, for each of the servers */
export function leaveFree(servers: readonly FaultServer[], free: readonly number[]): Fault {
  const fill = async (server: FaultServer, index: number) => {
    const surplus = (await measureDisk(server)).available - (free[index] ?? 0);
    if (surplus > 0) await server.exec('fallocate', '--length', `${surplus}M`, `${directory}/filler`);
  };
  return {
    what: servers.map(({ name }, index) => `${free[index]} MB free on ${name}`).join(', '),
    inject: async () => {
      await Promise.all(servers.map(fill));
    },
    heal: async () => {
      await Promise.all(servers.map(async (server) => server.onVolume('rm -f filler')));
    },
  };
}

/** In megabytes. */
export async function measureDisk(server: FaultServer): Promise<{ size: number; available: number }> {
  const output = await server.exec('df', '--output=size,avail', '--block-size=1M', directory);
  const [, size, available] = /(\d+) +(\d+)$/.exec(output) ?? [];
  if (size === undefined) throw new Error(`df gave no figures for ${server.name}: ${output}`);
  return { size: Number(size), available: Number(available) };
}

/** Megabytes of data on the server that has most, once all have replayed what was written. */
export async function largestData(cluster: FaultCluster): Promise<number> {
  await despiteFailovers(cluster, async () => {
    const primary = await cluster.primary(deadline);
    await everyStandbyReplayed(primary, cluster.others(primary), deadline);
  });
  const look = async () => Promise.all(cluster.servers.map(dataOf));
  return Math.max(...(await eventually("the size of every server's data", look, () => true, deadline)));
}

/** In megabytes, with temporary files and with files that belong to no relation. */
async function dataOf(server: FaultServer): Promise<number> {
  const query = "SELECT (pg_tablespace_size('pg_default') / 1048576)::int AS size";
  const [row] = await server.query<{ size: number }>(query, [], superuser);
  if (row === undefined) throw new Error(`${server.name} gave no size of its data`);
  return row.size;
}

export async function promotionOf(cluster: FaultCluster): Promise<number | null | undefined> {
  const look = async () => (await cluster.statuses()).find((status) => status?.writable === true)?.promotion_term;
  return eventually('a primary that accepts commits', look, (term) => term !== undefined, deadline);
}
