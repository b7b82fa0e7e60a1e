/** The keeper: holds the lock on the machines for as long as a Terraform runs, whose hooks come and go. */
import { closeSync, writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { isAlive } from '../../../base/lock.mjs';
import { enginesFor } from '../../access/engines.js';
import { printError } from '../../lib/hook-errors.mjs';
import { holdCluster, lostLockText } from './hold-lock.js';
import { keeperIsReady, type KeeperOrder } from './keeper-order.js';

/** Milliseconds. */
const pollInterval = 200;

const { prefix, machines, holder } = JSON.parse(process.argv[2] ?? '') as KeeperOrder;

function answer(text: string): void {
  try {
    writeSync(1, text);
    closeSync(1);
  } catch {
    // the hook was interrupted, and its Terraform may still run
  }
}

let warnings = '';
const warn = (line: string) => (warnings += `${line}\n`);
const lock = await holdCluster(prefix, enginesFor(prefix, machines), holder, warn).catch((error: unknown) => {
  answer(error instanceof Error ? error.message : String(error));
});
if (lock !== undefined) {
  answer(`${warnings}${keeperIsReady}`);
  void lock.lost.then(() => {
    if (!isAlive(holder.owner)) return;
    // the keeper has no output, but the command that runs Terraform shows this among the errors of the hooks
    printError(lostLockText(prefix, holder.what));
    // one SIGINT lets Terraform finish what it has begun and write its state
    process.kill(holder.owner.pid, 'SIGINT');
  });
  while (isAlive(holder.owner)) await sleep(pollInterval);
  await lock.release();
}
