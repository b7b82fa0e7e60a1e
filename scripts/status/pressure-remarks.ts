/** Describes each backlog that pressure.ts finds: its size, cause and remedy. Pure. */
import prettyMs from 'pretty-ms';
import { commandName } from '../../base/commands.mjs';
import { psqlCommand } from '../lib/pasted-sql.js';
import type { Pressure } from '../access/view-details.js';
import { sizeText } from './format.js';
import { isReportReplica, findNode, type ClusterView } from '../access/view.js';
import { dockerFor } from './machine-advice.js';
import { standbyOf } from './standby.js';

const minute = 60_000;
/** Milliseconds before each condition is reported, since most resolve themselves. */
const reportAfter = { prepared: 5 * minute, transaction: 30 * minute, reader: minute / 2 };
/** A slot is reported once it retains this many bytes of WAL. */
const notableSlot = 256 * 1024 ** 2;

/** Archiving failures. They count as problems because WAL either fills the disk or is dropped. */
export function archivingProblems(view: ClusterView): string[] {
  return describeEach(view, ({ id, archiving }, { container, age }) => {
    if (archiving === null) return [];
    const logs = `${dockerFor(view, id)} logs ${container}`;
    const { failedAt, waitsSince } = archiving;
    const outlook =
      view.backups === undefined
        ? 'which grows until the disk is full'
        : 'and will be dropped if a disk runs short of room, or if they exceed backup.waiting';
    const waiting = `${sizeText(archiving.bytes)} of WAL wait in pg_wal, ${outlook}`;
    if (failedAt === null && waitsSince !== null) {
      const cause = 'archive_command hangs or is not found';
      return [`nothing has been archived for ${age(waitsSince)}: ${waiting}; ${cause}: see ${logs}`];
    }
    if (failedAt === null) {
      return [`archive_mode is on without an archive_command: ${waiting}; set one in postgresSettings`];
    }
    const remedy =
      view.backups === undefined
        ? `${logs} has the error of archive_command; correct it in postgresSettings`
        : `the backup store does not answer, or rejects it: ${logs} has the error`;
    return [`archiving fails, last ${age(failedAt)} ago: ${waiting}; ${remedy}`];
  });
}

/** Risks to a cluster that is still healthy; empty if there are none or they were not read. */
export function pressureRemarks(view: ClusterView): string[] {
  return describeEach(view, (pressure, context) => [
    ...walRemarks(pressure),
    ...slotRemarks(pressure, context),
    ...absenceRemarks(view, pressure, context),
    ...preparedRemarks(pressure, context),
    ...transactionRemarks(pressure, context),
    ...replayRemarks(view, pressure, context),
  ]);
}

interface ServerContext {
  readonly name: string;
  readonly container: string;
  /** Such as `5m`. */
  readonly age: (since: string) => string;
  readonly isOlder: (since: string, than: number) => boolean;
}

function describeEach(
  view: ClusterView,
  sentences: (pressure: Pressure, context: ServerContext) => string[],
): string[] {
  const ageOf = (since: string) => Math.max(Date.parse(view.takenAt) - Date.parse(since), 0);
  const age = (since: string) => prettyMs(ageOf(since), { secondsDecimalDigits: 0, unitCount: 2 });
  const isOlder = (since: string, than: number) => ageOf(since) >= than;
  return (view.pressures ?? []).flatMap((pressure) => {
    const node = findNode(view, pressure.id);
    if (node === undefined) return [];
    const { name, container } = node;
    return sentences(pressure, { name, container, age, isOlder }).map((sentence) => `${container}: ${sentence}`);
  });
}

/** Reports more WAL than checkpoints leave under load, unless failed archiving already explains it. */
function walRemarks({ archiving, wal }: Pressure): string[] {
  if (archiving !== null || wal.bytes <= wal.expected + 2 * wal.maximum) return [];
  const cause = 'checkpoints do not keep up with the writes';
  return [
    `pg_wal has ${sizeText(wal.bytes)}, where max_wal_size and the slots account for ${sizeText(wal.expected)}: ${cause}; ` +
      'a faster disk or a larger checkpoint_completion_target and max_wal_size help',
  ];
}

function slotRemarks({ slots }: Pressure, { name }: ServerContext): string[] {
  return slots
    .filter(({ lost, bytes }) => lost || bytes >= notableSlot)
    .map((slot) => {
      const drop = `${commandName('psql', name)} -- -c "select pg_drop_replication_slot('${slot.name}')"`;
      if (slot.lost) {
        return `the replication slot ${slot.name} is lost: what it held back is gone (pg_replication_slots says why); reinitialize its consumer, and drop the slot: ${drop}`;
      }
      const cause = slot.active ? 'its consumer lags' : 'it is inactive';
      const remedy = slot.active ? 'check the consumer' : `start its consumer, or drop it: ${drop}`;
      return `the replication slot ${slot.name} holds ${sizeText(slot.bytes)} of WAL: ${cause}; ${remedy}`;
    });
}

/** With hot_standby_feedback, a member's slot keeps the last horizon that it reported. That acts as an open transaction. */
function absenceRemarks(
  view: ClusterView,
  { absentMembers = [] }: Pressure,
  { age, isOlder }: ServerContext,
): string[] {
  return absentMembers
    .filter(({ since }) => isOlder(since, reportAfter.transaction))
    .map(({ id, since, transactions }) => {
      const member = findNode(view, id)?.container ?? `node ${id}`;
      const held = `holds vacuum back by ${transactions.toLocaleString('en-US')} transactions`;
      return `${member} has not streamed for ${age(since)}, and its slot ${held}; bring that server back, or remove it from the cluster`;
    });
}

/** Prepared transactions survive a failover, including their locks. */
function preparedRemarks({ prepared }: Pressure, { age, isOlder }: ServerContext): string[] {
  const old = prepared.filter(({ since }) => isOlder(since, reportAfter.prepared));
  const [oldest] = old;
  if (oldest === undefined) return [];
  const { gid, database, since } = oldest;
  const which = old.length === 1 ? 'the prepared transaction' : `the oldest of ${old.length} prepared transactions:`;
  const statement = `rollback prepared '${gid.replaceAll("'", "''")}'`;
  const end = psqlCommand('', database, statement);
  return [`${which} '${gid}' is ${age(since)} old: it keeps its locks and holds vacuum back; commit it, or ${end}`];
}

function transactionRemarks({ transaction }: Pressure, { age, isOlder }: ServerContext): string[] {
  if (transaction === null || !isOlder(transaction.since, reportAfter.transaction)) return [];
  const { pid, user, state, since } = transaction;
  const who = `session ${pid} (${user ?? 'unknown'}, ${state ?? 'unknown'})`;
  const end = `${commandName('psql', '-- -c')} "select pg_terminate_backend(${pid})"`;
  return [`${who} has had a transaction open for ${age(since)}, which holds vacuum back; ${end} ends it`];
}

/** Stalled replay slows a failover: a standby must replay its backlog before promotion. */
function replayRemarks(view: ClusterView, { id, replay }: Pressure, { name, age, isOlder }: ServerContext): string[] {
  const follows = standbyOf(view) !== undefined;
  // a promotion pauses a standby cluster's replay, and that is a problem with other remedies
  if (replay === null || (follows && replay.paused)) return [];
  const effect =
    follows || isReportReplica(view, id) ? 'so that its rows grow older' : 'so that a failover would take longer';
  const on = `${commandName('psql', name)} -- -c`;
  if (replay.paused) {
    return [`replay is paused, ${effect}; ${on} "select pg_wal_replay_resume()" ends that`];
  }
  const { blocker } = replay;
  if (blocker === null || !isOlder(blocker.since, reportAfter.reader)) return [];
  const what = blocker.writesToClient ? 'whose client does not read its answer' : 'which reads';
  const end = `${on} "select pg_terminate_backend(${blocker.pid})"`;
  return [
    `replay waits for session ${blocker.pid} (${blocker.user ?? 'unknown'}), ${what}, for ${age(blocker.since)}, ${effect}; ${end} ends it`,
  ];
}
