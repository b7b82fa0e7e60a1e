/** The step of the logins that a pool must refuse although it has a connection for them. */
import { expect } from 'vitest';
import { wrongDatabaseLogins, wrongLogins } from '../../support/pooler-logins.js';
import type { Step } from './step.js';

export const logins: Step = {
  title: 'both pools refuse locked roles and closed databases',
  commands: [],
  needs: 'serving',
  async take(team) {
    const primary = await team.primary();
    const sql = async (text: string) => team.sites.app.sqlOn(primary, text);
    const { ssl } = team.clients.login('app');
    const { pool } = team.ports.east;
    for (const port of [pool, pool + 1]) expect(await wrongLogins({ port, ssl }, sql)).toEqual([]);
    expect(await wrongDatabaseLogins({ port: pool, ssl }, sql)).toEqual([]);
  },
};
