/** Small writes fill the disks down to their floor. They have to stop there, and a DROP has to bring them back (R52). */
import { messageOf } from '../../../scripts/lib/errors.js';
import { eventually } from '../../support/eventually.js';
import { connectPrimary } from '../../support/primary-connection.js';
import { application } from '../fault-cluster.js';
import { during } from '../fault.js';
import { goesOn } from '../verify.js';
import { fillOf, type Fill, type Stop } from './fills.js';
import { onPrimary } from './on-primary.js';
import {
  codeOf,
  diskFull,
  largestData,
  leaveFree,
  measureDisk,
  namesServer,
  recovers,
  type OverflowSetting,
} from './overflow.js';
import { dropOversized, freeSpaceFor, oversized, type FillName, type Overflow } from './oversized.js';
import type { Publisher } from './publisher.js';

const deadline = 120_000;
const patience = { connect: 5_000, statement: deadline };
/** For up to a gigabyte, beside all other clients. */
const fillDeadline = 600_000;
/** Milliseconds for which the writes are retried in vain. A single refusal may be due to a backlog, or to WAL that is removed next. */
const retriesFor = 3_000;
const retryPause = 100;
/** Megabytes of the table that is dropped to make room. */
const dropped = 128;

interface FloorSetting extends OverflowSetting {
  readonly publisher: Publisher;
}

/** @throws UserError when the writes do not stop, or do not return beside the fillers */
export async function playFill(overflow: Overflow<FillName>, setting: FloorSetting): Promise<void> {
  const { cluster, publisher, load, ordered, signal, tell, object } = setting;
  const fill = fillOf(overflow.statement, cluster, publisher);

  await onPrimary(cluster, ['TRUNCATE burst', dropOversized]);
  const [{ size }, data] = await Promise.all([measureDisk(await cluster.primary(deadline)), largestData(cluster)]);
  await onPrimary(cluster, [dropOversized, oversized('CREATE TABLE AS', dropped).text]);
  await fill.prepare();
  // This waits for the standbys, whose disks are measured next.
  await largestData(cluster);

  const free = ordered.map((_, index) => freeSpaceFor(overflow, index, size, data));
  const fillers = leaveFree(ordered, free);
  await during(fillers, async () => {
    // The DROP does not wait for the other faults: a standby may need the room before its own fault can be healed.
    const fillAndEmpty = async () => {
      const { message } = await fillUp(overflow.statement, fill, setting);
      if (signal.aborted) return;
      tell(`${overflow.statement}, with ${fillers.what}: ${message}`);
      await drop(setting);
      await goesOn(load, deadline);
      for (const sentence of await fill.judge()) object(sentence);
      await fill.remove();
    };
    const both = [fillAndEmpty(), setting.beside()];
    await Promise.allSettled(both);
    await Promise.all(both);
    if (!signal.aborted) await recovers(setting, data);
  });
}

/** @returns what has stopped the last write */
async function fillUp(name: FillName, fill: Fill, { signal, object }: FloorSetting): Promise<Stop> {
  let stoppedAt: number | undefined;
  const writeUntilStopped = async (): Promise<Stop> => {
    while (!signal.aborted) {
      const stop = await fill.write();
      if (stop === undefined || stop.kind === 'other') stoppedAt = undefined;
      else stoppedAt ??= performance.now();
      if (stop === undefined) continue;
      if (stop.kind === 'refused' && !namesServer.test(stop.message))
        object(`a disk ran full before ${name} were refused: ${stop.message}`);
      return stop;
    }
    return { kind: 'other', message: 'the round was interrupted' };
  };
  const isFinal = () => signal.aborted || (stoppedAt !== undefined && performance.now() - stoppedAt > retriesFor);
  return eventually(`${name} to stop at the floor`, writeUntilStopped, isFinal, fillDeadline, retryPause);
}

/** It is repeated after a failover, but must never be refused for lack of room. */
async function drop({ cluster, object }: FloorSetting): Promise<void> {
  const attempt = async () => {
    const session = await connectPrimary(cluster.endpoints, application, { patience });
    try {
      await session.client.query(dropOversized);
    } catch (error) {
      if (codeOf(error) === diskFull) object(`DROP TABLE was refused on the full disks: ${messageOf(error)}`);
      throw error;
    } finally {
      session.destroy();
    }
  };
  await eventually('DROP TABLE to commit on the full disks', attempt, () => true, deadline);
}
