/** PostgreSQL 18's own regression suite on a primary. Only the packages that tests build have it. */
import { afterAll, expect, it } from 'vitest';
import { ensureImageFor } from '../../support/image.js';
import { NodeContainer } from '../../support/node-container.js';
import { run } from '../../support/shell.js';
import { formAlone } from './one-server.js';

const suite = '/srv/postgresql-18/regress';
const deadline = 15 * 60_000;
const place = {
  prefix: `pgtest-${process.pid}-regression`,
  network: 'bridge',
  image: ensureImageFor({ postgresVersion: 18 }),
};
// the suite prepares transactions
const settings = "shared_buffers = '128MB'\nmax_prepared_transactions = '2'";
const server = new NodeContainer({ place, name: 'primary', id: 1, settings, options: ['--no-healthcheck'] });

afterAll(() => {
  server.dispose();
});

it('passes', { timeout: deadline }, async () => {
  await formAlone(server);
  expect(server.attempt(['test', '-d', suite]).status, 'set PGRAFT_TEST_PACKAGES to forky').toBe(0);
  const script = `cd /tmp && /usr/lib/postgresql/18/lib/pgxs/src/test/regress/pg_regress --host=/var/run/postgresql \\
    --bindir=/usr/lib/postgresql/18/bin --inputdir=${suite} --dlpath=${suite} --schedule=${suite}/parallel_schedule ||
    { head -n 300 regression.diffs; exit 1; }`;
  const { status, output } = await run('docker', ['exec', server.hostname, 'sh', '-c', script], { deadline });
  expect(output).toMatch(/^# All [2-9]\d\d tests passed/m);
  expect(status).toBe(0);
});
