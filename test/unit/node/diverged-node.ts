/** Fixture for tests of R19: data that has forked from the primary's, without a record of a checkpoint of its own. */
import { expect } from 'vitest';
import { data, ownCheckpointFile, RejoiningNode } from './rejoining-node.js';
import { succeeds } from './succeeds.js';

export const rewound = ['recovery', 'pg_rewind'];
export const cloned = ['pg_basebackup'];

export class DivergedNode extends RejoiningNode {
  constructor() {
    super();
    this.remove(ownCheckpointFile);
    this.primary('host2');
  }

  /** PostgreSQL starts with this pg_control, and leaves a standby's with a restartpoint at the last common checkpoint. */
  startFrom(state: string, { minimum = '0/0', checkpoint = '0/4000060' } = {}): void {
    this.write(`${data}/state`, state);
    this.write('minimum', minimum);
    this.write('checkpoint', checkpoint);
    succeeds(this.run());
    this.write(`${data}/state`, 'shut down in recovery');
    this.write('minimum', '0/4000100');
    this.write('checkpoint', '0/4000060');
  }

  /** @returns the programs that it took */
  rejoins(more: Readonly<Record<string, string>> = {}): string[] {
    this.request('rewind', more);
    succeeds(this.run());
    expect(this.started()).toBe('new');
    expect(this.rejoin()).toMatchObject({
      state: 'done',
      how: this.ran.includes('pg_basebackup') ? 'clone' : 'rewind',
    });
    return this.ran;
  }
}
