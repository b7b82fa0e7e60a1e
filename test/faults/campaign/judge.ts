/** What has to hold after each round, and the longer audit after each block of rounds. */
import { messageOf, UserError } from '../../../scripts/lib/errors.js';
import { sentenceOf } from '../../../scripts/access/verification.js';
import { eventually } from '../../support/eventually.js';
import { everyStandbyReplayed, missingOn } from '../../support/missing-rows.js';
import { rangesQuery, type Range } from '../../support/write-record.js';
import { application, superuser, type FaultServer } from '../fault-cluster.js';
import { missingInBackup, type Store } from '../store.js';
import { openCheckout, runVerify } from '../verification/run-verify.js';
import { standbysFirst, unhurried, verify, whole } from '../verify.js';
import { alarmsIn, recycledIn } from './alarms.js';
import { constantSum } from './constant-sum.js';
import { checkOf, type Check, type Content } from './contents.js';
import { staleLimit } from './history.js';
import { onPrimary } from './on-primary.js';
import { despiteFailovers } from './own-failovers.js';
import { checkHistory } from './porcupine.js';
import type { Round } from './schedule.js';
import { brokenSessions } from './session-tables.js';
import type { Stage } from './stage.js';
import { findings, type Finding, type Totals } from './totals.js';

/** A cluster that is copied whole beside bulk writes needs a minute on two cores. */
export const recoveryDeadline = 120_000;
const queryDeadline = 30_000;
/** Of `npm run verify`, which gives up at an election, and a busy machine makes those. */
const verifyAttempts = 3;

/** What the cluster keeps from being made whole is a finding, everything else a defect of this test. */
export async function unlessStuck(work: () => Promise<Finding[]>): Promise<Finding[]> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof UserError) return findings('stuck', [error.message]);
    throw error;
  }
}

/** Every server serves again, and has the acknowledged rows, balances that add up, and the tables that were left alone. */
export async function judgeServers(stage: Stage, deadline = recoveryDeadline): Promise<Finding[]> {
  const { cluster, load } = stage;
  const first = await verify(cluster, load, deadline, unhurried);
  // it was whole in time, and then a query failed
  const isUnread = first.stuck !== undefined && first.took < deadline && first.lost.length === 0;
  const { lost, stale, stuck } = isUnread ? await verify(cluster, load, deadline, unhurried) : first;
  const outdated = [...new Set([...first.stale, ...stale].map((one) => JSON.stringify(one)))];
  const found = [...findings('lost', lost), ...findings('stale', outdated)];
  if (stuck !== undefined) return [...findings('stuck', [stuck]), ...found];
  return [...found, ...(await judgeLedgers(stage, tablesOf(stage, false), deadline))];
}

function tablesOf({ ledger, rewrites }: Stage, withArchived: boolean): Check {
  return checkOf([...ledger.expected(withArchived), ...rewrites.expected(), constantSum]);
}

async function judgeLedgers({ cluster }: Stage, check: Check, deadline: number): Promise<Finding[]> {
  return unlessStuck(async () => {
    const primary = await cluster.primary(deadline);
    return standbysFirst(cluster, primary, async (server) => judgeLedger(check, server));
  });
}

async function judgeLedger(ledger: Check, server: FaultServer): Promise<Finding[]> {
  const read = async () => server.query<Content>(ledger.query, [], application, queryDeadline);
  const contents = await eventually(`the tables of ${server.name}`, read, () => true, recoveryDeadline);
  const wrong = ledger.wrongIn(contents).map((sentence) => `${server.name} ${sentence}`);
  return findings('differing', wrong);
}

/** What primaries answered in this round is linearizable, but for the stale answers that the guarantees allow. */
export async function judgeHistory({ retries }: Stage, round: Round, totals: Totals): Promise<Finding[]> {
  await retries.readAll();
  const { history } = retries;
  totals.operations += history.length;
  totals.unanswered += history.filter(({ answer }) => answer === undefined).length;
  totals.conflicts += history.filter(({ kind, answer }) => kind !== 'read' && answer?.result === 0).length;
  return checkHistory(history, staleLimit(round));
}

/** What the servers have shown of the constant sum since the last call. */
export function judgeSums({ sum }: Stage, totals: Totals): Finding[] {
  const { answered, wrong } = sum.takeReadings();
  totals.sums += answered;
  return findings('inconsistent', wrong);
}

/** The subscription has every row once, and sessions with tables of their own are served. It takes some seconds after a failover. */
export async function judgeClients({ cluster, publisher }: Stage): Promise<Finding[]> {
  return unlessStuck(async () => [
    ...findings('lost', await publisher.damageIn(cluster, recoveryDeadline)),
    ...findings('broken', await despiteFailovers(cluster, async () => brokenSessions(cluster))),
  ]);
}

/** S9: the consumer has no row that the cluster lacks, and every acknowledged one unless its slot is named as lost. */
export async function judgeConsumer({ consumer }: Stage, totals: Totals): Promise<Finding[]> {
  if (consumer === undefined) return [];
  const { rows, takenBack, missed, wasLost } = await consumer.settle(recoveryDeadline);
  totals.streamed += rows;
  if (wasLost) totals.lostSlots += 1;
  const sentences = (ids: readonly number[], what: string) =>
    ids.length === 0 ? [] : [`the slot's consumer ${what}: ${ids.length} rows, the first ${ids[0]}`];
  return [
    ...findings('differing', sentences(takenBack, 'got what the cluster lacks')),
    ...findings('lost', sentences(missed, 'missed what was acknowledged, and no slot is named as lost')),
  ];
}

/** What the servers have logged since the last call. */
export async function judgeLogs(stage: Stage, totals: Totals): Promise<Finding[]> {
  const since = stage.logsRead;
  stage.logsRead = new Date();
  const found: Finding[] = [];
  for (const server of stage.cluster.servers) {
    const log = await server.log(since);
    totals.recycled += recycledIn(log);
    const outages = stage.cuts.filter(({ servers }) => servers.includes(server));
    const lines = alarmsIn(log, outages).map((line) => `${server.name}: ${line}`);
    found.push(...findings('alarm', lines));
  }
  return found;
}

/** Ends the load, and judges its last rows, the result of `npm run verify`, and a restore of the backups. */
export async function audit(stage: Stage, totals: Totals): Promise<Finding[]> {
  const { cluster, load, store } = stage;
  await load.end();
  return unlessStuck(async () => {
    const lost = await despiteFailovers(cluster, async () => {
      const primary = await cluster.primary(recoveryDeadline);
      await everyStandbyReplayed(primary, cluster.others(primary), recoveryDeadline);
      const acknowledged = load.acknowledgedWrites();
      const missing = async (server: FaultServer) => missingOn(server, acknowledged, load, application);
      return findings('lost', await standbysFirst(cluster, primary, missing));
    });
    const differing = await judgeLedgers(stage, tablesOf(stage, true), recoveryDeadline);
    const [verified, restored] = await Promise.all([
      unlessStuck(async () => judgeByVerify(stage, totals)),
      store === undefined ? [] : judgeRestore(stage, store, totals),
    ]);
    return [...lost, ...differing, ...verified, ...restored];
  });
}

async function judgeByVerify({ cluster }: Stage, totals: Totals): Promise<Finding[]> {
  const term = async () => (await (await cluster.primary(recoveryDeadline)).status()).current_term;
  const scripts = openCheckout(cluster);
  try {
    for (let attempt = 1; ; attempt += 1) {
      await whole(cluster, recoveryDeadline);
      const before = await term();
      const result = await runVerify(scripts).catch(messageOf);
      if (typeof result !== 'string' && (result.status === 0 || result.findings.length > 0)) {
        totals.verifications += 1;
        return findings('differing', result.findings.map(sentenceOf));
      }
      if (attempt < verifyAttempts && (await term()) !== before) continue;
      const why = typeof result === 'string' ? result : result.gaps.map(sentenceOf).join('; ');
      return findings('stuck', [`npm run verify is incomplete: ${why}`]);
    }
  } finally {
    scripts.close();
  }
}

/** It replays all WAL since the audit before, unless the cluster has recorded a gap: a full disk drops WAL that waits (docs/reference/backups.md). */
async function judgeRestore(stage: Stage, store: Store, totals: Totals): Promise<Finding[]> {
  const { cluster, load } = stage;
  try {
    await despiteFailovers(cluster, async () => store.catchUp(recoveryDeadline));
    const gaps = await onPrimary(cluster, ['SELECT since FROM pgraft_archive_gaps'], superuser);
    totals.archiveGaps += gaps.length;
    if (gaps.length > 0) {
      await onPrimary(cluster, ['DELETE FROM pgraft_archive_gaps'], superuser);
      await despiteFailovers(cluster, async () => store.backUp());
    }
    const check = tablesOf(stage, true);
    const queries = [rangesQuery, check.query] as const;
    const [present, contents] = await store.answersAt<[Range[], Content[]]>({ kind: 'latest' }, queries);
    totals.restores += 1;
    const wrong = check.wrongIn(contents).map((sentence) => `the backup ${sentence}`);
    return [...findings('lost', missingInBackup(load.acknowledgedWrites(), present)), ...findings('differing', wrong)];
  } catch (error) {
    return findings('stuck', [`the backups cannot be restored: ${messageOf(error)}`]);
  }
}
