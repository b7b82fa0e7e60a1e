/** The cheapest form of `import` that reaches both sides. The suite `moving` moves databases. */
import { expect } from 'vitest';
import { stagingName, targetId } from '../../../scripts/operations/import/names.js';
import { docker } from '../../support/shell.js';
import type { Step } from './step.js';

export const abandonImport: Step = {
  title: 'import --abandon logs in to the old server with TLS, and removes what a killed trial has left',
  commands: ['import'],
  needs: 'serving',
  async take(team) {
    const target = targetId(team.sites.prefix(team.serving), { database: 'shop', way: 'trial' });
    const left = stagingName(`${target}00000000`);
    await team.sql(`create database ${left}`);
    // the cluster's own primary stands in for the old server
    const port = await team.sql('show port');
    const format = '{{range .NetworkSettings.Networks}}{{.IPAddress}} {{end}}';
    const primary = await team.primary();
    const [host = ''] = (await docker('inspect', '--format', format, primary)).split(' ');
    const env = { PGPASSWORD: await docker('exec', primary, 'pgraft-node', 'secret', 'superuser') };
    await team.type(0, ['import', `postgresql://postgres@${host}:${port}/shop?sslmode=require`, '--abandon'], { env });
    expect(await team.sql(`select count(*) from pg_database where datname = '${left}'`)).toBe('0');
  },
};
