/** The step of the pool's clients, whose messages and sessions must stay apart although they share server connections. */
import { expect } from 'vitest';
import { failedCases } from '../../support/pool-cases.js';
import { copyCases } from '../../support/pooled-copies.js';
import { keptCases } from '../../support/pooled-kept.js';
import { expectNoRightsForFalsePool, settingCases } from '../../support/pooled-settings.js';
import { statementCases } from '../../support/pooled-statements.js';
import type { Step } from './step.js';

export const statements: Step = {
  title: 'the pool keeps its clients apart',
  commands: [],
  needs: 'serving',
  async take(team) {
    const pool = team.clients.login('shop', team.ports.east.pool);
    expect(await failedCases(pool, { ...statementCases, ...copyCases, ...settingCases, ...keptCases })).toEqual({});
    await expectNoRightsForFalsePool(team.clients.login('shop'));
  },
};
