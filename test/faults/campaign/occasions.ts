/** Operations that a power cut is aimed at. They last a second or so, so their progress is read from the volume, not through Docker. */
import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../support/eventually.js';
import { major } from '../../support/postgres-version.js';
import { superuser, type FaultCluster, type FaultServer } from '../fault-cluster.js';
import { during } from '../fault.js';
import { restart } from '../verbs/containers.js';
import { addMember, removeMember } from '../verbs/membership.js';
import { partition } from '../verbs/network.js';
import type { PathOn } from '../verbs/power.js';
import { unhurried, whole } from '../verify.js';
import { onPrimary } from './on-primary.js';
import type { OccasionName } from './schedule.js';

export interface Occasion {
  /** Resolves once the operation has begun, or has evidently not. */
  begin(pathOn: PathOn): Promise<void>;
  isUnderWay(pathOn: PathOn): boolean;
  /** After the power is back: what its operator still has to do. */
  finish?(): Promise<void>;
}

const deadline = 120_000;
/** A deposed primary may need no rewind, and a reinit may be refused. */
const beginLimit = 15_000;
const lookEvery = 10;

/** @param ordered the primary first */
export function occasionOf(
  name: OccasionName,
  cluster: FaultCluster,
  subject: FaultServer,
  ordered: readonly FaultServer[],
): Occasion {
  switch (name) {
    case 'a clone':
      return clone(subject);
    case 'a rewind':
      return rewind(cluster, subject);
    case 'a roll':
      return roll(cluster, subject, ordered);
    case 'a removal':
      return removal(cluster, subject);
    case 'an addition':
      return addition(cluster, subject);
  }
}

function clone(standby: FaultServer): Occasion {
  const isUnderWay = (pathOn: PathOn) => existsSync(pathOn(standby, `${major}/main.new`));
  return {
    isUnderWay,
    begin: async (pathOn) => {
      await standby.exec('pgraft-node', 'reinit').catch(() => undefined);
      await awaitBegin(() => isUnderWay(pathOn));
    },
  };
}

/** Clients go on writing to a primary whose packets are lost, which gives it WAL that its successor lacks. */
function rewind(cluster: FaultCluster, primary: FaultServer): Occasion {
  const isUnderWay = (pathOn: PathOn) => /^how rewind\nstate working$/m.test(textOf(pathOn(primary, 'pgraft/rejoin')));
  const hasSuccessor = async () => {
    const statuses = await cluster.statuses();
    return statuses.some((status) => status?.writable === true && status.node_id !== primary.id);
  };
  return {
    isUnderWay,
    begin: async (pathOn) => {
      // It is cloned unless it wrote the last checkpoint before the fork. The commit waits until a majority has this one.
      await onPrimary(cluster, ['CHECKPOINT', "SELECT pg_logical_emit_message(true, 'campaign', '')"], superuser);
      await during(partition(cluster, primary, 'to'), async () =>
        eventually('another primary', hasSuccessor, Boolean, deadline),
      );
      await awaitBegin(() => isUnderWay(pathOn));
    },
  };
}

/** What the servers see of a deploy's roll: each is stopped and started while the others are whole, the primary last. */
function roll(cluster: FaultCluster, last: FaultServer, ordered: readonly FaultServer[]): Occasion {
  const inOrder = [...ordered.slice(1), ...ordered.slice(0, 1)];
  const replace = async (server: FaultServer) => {
    await restart(server).inject();
    await whole(cluster, deadline, unhurried);
  };
  const before = async () => {
    for (const server of inOrder.slice(0, inOrder.indexOf(last))) await replace(server);
  };
  // The power cut may make the restart fail. The server is started when the power is back.
  const interrupted = async () => {
    await restart(last)
      .inject()
      .catch(() => undefined);
    await whole(cluster, deadline, unhurried);
  };
  return inBackground(before, interrupted);
}

function removal(cluster: FaultCluster, server: FaultServer): Occasion {
  return inBackground(
    async () => Promise.resolve(),
    async () => removeMember(cluster, server),
    async () => addMember(cluster, server),
  );
}

function addition(cluster: FaultCluster, server: FaultServer): Occasion {
  return inBackground(
    async () => removeMember(cluster, server),
    async () => addMember(cluster, server),
  );
}

/** `operation` goes on through the power cut, and ends after it. */
function inBackground(
  before: () => Promise<void>,
  operation: () => Promise<void>,
  after?: () => Promise<void>,
): Occasion {
  let running: Promise<void> | undefined;
  let isUnderWay = false;
  return {
    begin: async () => {
      await before();
      isUnderWay = true;
      running = operation().finally(() => (isUnderWay = false));
      running.catch(() => undefined); // finish() throws it
    },
    isUnderWay: () => isUnderWay,
    finish: async () => {
      await running;
      await after?.();
    },
  };
}

async function awaitBegin(hasBegun: () => boolean): Promise<void> {
  const end = performance.now() + beginLimit;
  while (!hasBegun() && performance.now() < end) await sleep(lookEvery);
}

/** The file comes and goes. */
function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
