/** The timeouts of a primary's stop depend on numbers in the extension and in the container's definition. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { projectDirectory } from '../../../scripts/lib/paths.js';

/** The number that a file gives to a constant, or NaN. */
function constant(file: string, name: string): number {
  const text = readFileSync(join(projectDirectory, file), 'utf8');
  return Number(new RegExp(`\\b${name}[\\s=]+(\\d+)`).exec(text)?.[1]);
}

const ofNode = (file: string, name: string) => constant(`images/server/node/${file}`, name);
const ofExtension = (file: string, name: string) => constant(`images/server/pgraft/${file}`, name);
const transfer = ofNode('postgres/postmaster.sh', 'transfer_ms');

describe('the stop of a primary', () => {
  it('waits for the longest switchover, with the default election timeout', () => {
    const preparation = Math.max(
      ofExtension('server/switchover.c', 'PREPARE_MS') + ofExtension('server/switchover.c', 'AFTER_SIGNAL_MS'),
      ofExtension('net/membership/transfer.c', 'TRANSFER_DEADLINE_MS'),
    );
    expect(transfer).toBeGreaterThanOrEqual(preparation + ofExtension('net/config.h', 'PGRAFT_ELECTION_TIMEOUT_MS'));
  });

  it('ends before Docker kills the container, even if every step times out', () => {
    // psql gets one second more than its statement, and pgBackRest up to two more than the deadline
    const steps = [
      ofNode('postgres/postmaster.sh', 'stop_checkpoint_ms') + 1_000,
      ofNode('backups/last-wal.sh', 'timeout') * 1_000,
      transfer + 1_000,
      ofNode('postgres/postmaster.sh', 'fast_stop_ms'),
      10_000, // the immediate shutdown
      ofNode('backups/last-wal.sh', 'last_wal_ms') + 2_000,
    ];
    const limit = constant('cluster/container-definition.ts', 'stopSeconds') * 1_000;
    expect(steps.reduce((sum, step) => sum + step)).toBeLessThan(limit);
  });
});
