/** Each server's free space and transaction age on the status page, room for a clone, and buffers that leave a machine unused. Pure. */
import { commandName } from '../../base/commands.mjs';
import { statusLimit } from '../../cluster/health-limits.js';
import { findNode, type ClusterView } from '../access/view.js';
import { sizeText } from './format.js';
import { standbyOf } from './standby.js';

const limits = { freeShare: statusLimit('PgraftDiskNearlyFull'), transactionAge: statusLimit('PgraftTransactionAge') };

/** As images/server/pgraft/core/room.c. */
const highestFloor = 256 * 1024 ** 2;
const remedy =
  'drop or truncate a table, remove other files, or grow the disk (docs/guide/data-disk.md#grow-a-disk), but never delete files in pg_wal';

/** The Storage block; empty if no server was asked. */
export function storageLines(view: ClusterView): string[] {
  const width = Math.max(0, ...view.nodes.map(({ container }) => container.length));
  return readingsOf(view).flatMap(({ container, volume, transactionAge }) => {
    if (transactionAge === undefined) return [];
    const room = volume
      ? `${sizeText(volume.freeBytes)} of ${sizeText(volume.sizeBytes)} free`
      : 'free space not known';
    return `${container.padEnd(width)} : ${room}, transaction age ${countText(transactionAge)}`;
  });
}

/** No server has a problem of its own then, so a deploy can still replace each of them. */
export function floorProblems(view: ClusterView): string[] {
  const readings = readingsOf(view);
  return readings.flatMap(({ belowFloor }) => {
    if (typeof belowFloor !== 'number') return [];
    const server = findNode(view, belowFloor)?.container ?? `node ${belowFloor}`;
    const free = readings.find(({ id }) => id === belowFloor)?.volume?.freeBytes ?? 0;
    return free > highestFloor
      ? `writes fail with the error 53100, because the WAL that ${server} has yet to receive and replay would fill the ${sizeText(free)} that its disk has left; they return by themselves once it has caught up, or has a larger disk`
      : `writes fail with the error 53100, because the disk of ${server} is nearly full; they return by themselves once there is room: ${remedy}`;
  });
}

export function storageRemarks(view: ClusterView): string[] {
  const readings = readingsOf(view);
  const full = readings.flatMap(({ container, volume }) =>
    volume && volume.freeBytes < limits.freeShare * volume.sizeBytes
      ? `${container}: its disk has ${sizeText(volume.freeBytes)} of ${sizeText(volume.sizeBytes)} left, ` +
        `and writes fail when it is nearly full and the majority needs it; ${remedy}`
      : [],
  );
  const waiting = readings
    .flatMap(({ waitingSubscriptions = [] }) => waitingSubscriptions)
    .map(
      (name) =>
        `the subscription ${name} waits for more room on the disks, and its publisher keeps WAL for it meanwhile; ${remedy}`,
    );
  // the catalog is the same on all
  const age = Math.max(0, ...readings.map(({ transactionAge = 0 }) => transactionAge));
  const find = `${commandName('psql', '-- -c')} "select datname, age(datfrozenxid) from pg_database"`;
  const old =
    `the transaction age is ${countText(age)}, and writes stop at two billion; ` +
    `end what holds vacuum back, then vacuum the database that has the highest age in ${find}`;
  const advised = Math.min(...readings.map(({ advisedBuffers }) => advisedBuffers ?? Infinity));
  const small = `shared_buffers is sized for shared machines; if the servers have theirs to themselves, write into postgresSettings: "shared_buffers": "${advised}MB"`;
  return [
    ...full,
    ...waiting,
    // a clone and a vacuum need a primary
    ...(standbyOf(view) === undefined ? [...cloneRemarks(view), ...(age >= limits.transactionAge ? [old] : [])] : []),
    ...(advised === Infinity ? [] : [small]),
  ];
}

/** One remark for all servers in the same plight, because they usually have the same data and the same disks (R31). */
function cloneRemarks(view: ClusterView): string[] {
  // a single server has none to be cloned from
  if (view.nodes.length < 2) return [];
  const short = readingsOf(view).flatMap(({ container, volume, clone }) => {
    if (!volume || !clone || volume.freeBytes >= clone.neededBytes) return [];
    const missing = clone.neededBytes - volume.freeBytes;
    return { container, missing, fitsInPlace: missing <= clone.dataBytes };
  });
  const remark = (fitsInPlace: boolean, outcome: string) => {
    const servers = short.filter((server) => server.fitsInPlace === fitsInPlace);
    if (servers.length === 0) return [];
    const missing = sizeText(Math.max(...servers.map((server) => server.missing)));
    return `${servers.map(({ container }) => container).join(', ')}: ${outcome}; ${missing} more free space would let it keep the data until the copy is finished`;
  };
  return [
    remark(
      true,
      `a clone would not fit beside the data, so a server that needs one removes its data first. While no other standby streams, it waits for ${commandName('reinit', '<server> --in-place')}, and writes may wait too`,
    ),
    remark(false, 'a clone would not fit even in place of the data, so a server that needs one stays down'),
  ].flat();
}

function readingsOf(view: ClusterView) {
  return (view.pressures ?? []).flatMap((pressure) => {
    const container = findNode(view, pressure.id)?.container;
    return container === undefined ? [] : { ...pressure, container };
  });
}

function countText(count: number): string {
  return count.toLocaleString('en-US');
}
