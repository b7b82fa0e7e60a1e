/** The quick part of the pool's differential test. A pool hands out the connection that was free last, so even these few clients share. */
import { expect } from 'vitest';
import { compareWithDirect } from '../../support/differential/differential.js';
import { seed } from '../../support/seed.js';
import type { Step } from './step.js';

export const differential: Step = {
  title: 'the pool answers its clients as direct connections do',
  commands: [],
  needs: 'serving',
  async take({ clients, ports }) {
    const logins = { pool: clients.login('shop', ports.east.pool), direct: clients.login('shop') };
    const { differences } = await compareWithDirect({ ...logins, seed, sessions: 16 });
    expect(differences.join('\n\n')).toBe('');
  },
};
