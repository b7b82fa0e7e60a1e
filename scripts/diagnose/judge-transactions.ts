/** Findings about old transactions, and about all else that keeps vacuum from removing dead rows. Pure. */
import { commandName } from '../../base/commands.mjs';
import { nodeName } from '../../cluster/topology.js';
import { psqlCommand } from '../lib/pasted-sql.js';
import { countText, doingText, endCommand, grouped, isIdle, isOwn, limits, preparedRemedy } from './finding.js';
import { preparedText, seeStatus, sessionText, timeText, type Weighed } from './finding.js';
import type { Prepared, Session, Slot } from './read-activity.js';
import type { ServerReading } from './readings.js';

/** Something that holds back vacuum on the primary. */
export interface VacuumHolder {
  readonly server: string;
  /** Null if it holds vacuum back in all. */
  readonly database: string | null;
  readonly who: string;
  /** How many transactions have begun since the oldest one whose dead rows it keeps. */
  readonly transactions: number;
}

/** The id of the member whose slot this is. */
function memberOf({ name }: Slot): number | undefined {
  const id = /^pgraft_node_(\d+)/.exec(name)?.[1];
  return id === undefined ? undefined : Number(id);
}

/** A member's slot repeats the catalog_xmin of the consumers' slots, of which that member has copies. */
function heldBy(slot: Slot): number {
  const isRepeated = memberOf(slot) !== undefined && slot.idleSeconds === null;
  return Math.max(slot.heldBack ?? 0, isRepeated ? 0 : (slot.catalogsHeldBack ?? 0));
}

function holdsVacuum(server: ServerReading, { heldBack }: Session): boolean {
  return heldBack !== null && (server.isPrimary || server.sendsFeedback);
}

/** The oldest first. What any busy cluster has at any moment is left out. */
export function vacuumHolders(servers: readonly ServerReading[]): VacuumHolder[] {
  const holders = servers.flatMap((server) => {
    // every later snapshot includes the oldest transaction, and so has the same number
    const sessions = server.sessions
      .filter((session) => holdsVacuum(server, session) && (session.seconds ?? 0) >= limits.wait)
      .sort((a, b) => (b.seconds ?? 0) - (a.seconds ?? 0));
    const slots = server.slots.filter(
      (slot) => slot.idleSeconds !== null || heldBy(slot) >= (memberOf(slot) === undefined ? 1 : limits.activeSlot),
    );
    return [
      ...sessions.map((session) => ({
        database: server.isPrimary ? session.database : null,
        who: `${sessionText(session)}${server.isPrimary ? '' : ", through its standby's feedback"}`,
        transactions: session.heldBack ?? 0,
      })),
      ...server.prepared
        .filter(({ seconds }) => seconds >= limits.wait)
        .map((one) => ({ database: one.database, who: preparedText(one), transactions: one.heldBack })),
      ...slots.map((slot) => ({ database: null, who: slotText(slot), transactions: heldBy(slot) })),
    ].map((holder) => ({ server: server.name, ...holder }));
  });
  return holders.sort((a, b) => b.transactions - a.transactions);
}

function slotText(slot: Slot): string {
  const member = memberOf(slot);
  if (member !== undefined) return `the slot of ${nodeName(member)}`;
  return `the replication slot ${slot.name}${slot.heldBack === null ? ' (only in the catalogs)' : ''}`;
}

/** @param explained those that another finding names already */
export function transactionFindings(server: ServerReading, explained: ReadonlySet<Session | Prepared>): Weighed[] {
  const isOld = (one: Session | Prepared) => (one.seconds ?? 0) >= limits.transaction && !explained.has(one);
  const sessions = server.sessions
    .filter((session) => isOld(session) && !isExpected(server, session))
    .sort((a, b) => (b.seconds ?? 0) - (a.seconds ?? 0));
  const keyOf = (one: Session) => [one.role, one.database, one.application, isIdle(one) || one.statement];
  return [
    ...grouped(sessions, keyOf).map((group) => sessionFinding(server, group)),
    ...server.prepared.filter(isOld).map((one): Weighed => {
      const held = `holds vacuum back by ${countText(one.heldBack, 'transaction')}`;
      return {
        ...{ kind: 'prepared-transaction', server: server.name, database: one.database, weight: one.seconds },
        problem: `A transaction was prepared ${timeText(one.seconds)} ago. It keeps its locks, and ${held}`,
        cause: `${preparedText(one)} was neither committed nor rolled back`,
        ...preparedRemedy(one),
      };
    }),
  ];
}

/** Work that takes long by its nature, and that would only begin again or leave an invalid index if it were ended. */
function isExpected(server: ServerReading, session: Session): boolean {
  if (server.isReportReplica && !isIdle(session) && !holdsVacuum(server, session)) return true;
  return isOwn(session) || session.isMaintenance || /^(autovacuum|walsender|logical replication)/.test(session.type);
}

function sessionFinding(server: ServerReading, sessions: readonly [Session, ...Session[]]): Weighed {
  const [oldest] = sessions;
  const { database, seconds, statement, waitEvent } = oldest;
  const held = Math.max(...sessions.map((one) => (holdsVacuum(server, one) ? (one.heldBack ?? 0) : -1)));
  const where = server.isPrimary ? '' : " on the primary, through the standby's feedback,";
  const effect = held < 0 ? '' : `. That holds vacuum back${where} by ${countText(held, 'transaction')}`;
  const isOne = sessions.length === 1;
  const which = countText(sessions.length, isIdle(oldest) ? 'idle transaction' : 'transaction');
  const end = `${isIdle(oldest) ? 'End' : 'Unless that is intended, end'} ${isOne ? 'the session' : 'these sessions'}`;
  return {
    ...{ kind: isIdle(oldest) ? 'idle-transaction' : 'long-transaction', server: server.name, weight: seconds ?? 0 },
    database: held >= 0 && !server.isPrimary ? null : database,
    problem: `${which} on ${server.name} ${isOne ? 'has been open for' : 'have been open for up to'} ${timeText(seconds ?? 0)}${effect}`,
    cause: `${sessionText(oldest)} ${doingText(oldest)}. Its last statement: ${statement}`,
    ...(waitEvent === 'SyncRep'
      ? seeStatus
      : { remedy: `${end}, which rolls the changes back`, command: endCommand(server.name, sessions) }),
  };
}

export function slotFindings(primary: ServerReading, servers: readonly ServerReading[]): Weighed[] {
  // a slot cannot advance beyond an open transaction, which is then the cause
  const transactions = servers.flatMap((server) => [
    ...server.sessions.filter((session) => holdsVacuum(server, session) && session.type !== 'walsender'),
    ...server.prepared,
  ]);
  const explained = Math.max(0, ...transactions.map(({ heldBack }) => heldBack ?? 0));
  return primary.slots.flatMap((slot): Weighed[] => {
    const { name, idleSeconds } = slot;
    const [held, member] = [heldBy(slot), memberOf(slot)];
    const isBehind =
      idleSeconds === null
        ? held - explained >= limits.activeSlot
        : idleSeconds >= limits.transaction && held >= limits.idleSlot;
    if (!isBehind) return [];
    const problem = `Vacuum is held back by ${countText(held, 'transaction')} for ${slotText(slot)}`;
    const about = { kind: 'slot', server: primary.name, database: null, problem, weight: held } as const;
    const absence = idleSeconds === null ? 'lags behind' : `has not been connected for ${timeText(idleSeconds)}`;
    if (member !== undefined) {
      const end =
        idleSeconds === null ? seeStatus : { remedy: 'Bring that server back', command: commandName('start') };
      return [{ ...about, cause: `${nodeName(member)} ${absence}`, ...end }];
    }
    const drop = `select pg_terminate_backend(active_pid, 5000), pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_name = '${name}'`;
    const remedy = 'Let the consumer catch up. If you drop the slot instead, the consumer has to copy all data again';
    return [{ ...about, cause: `its consumer ${absence}`, remedy, command: psqlCommand('', 'postgres', drop) }];
  });
}
