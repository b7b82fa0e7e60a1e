/** A drill that passes proves something only if it fails on servers that lose what they have acknowledged. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ClusterProject } from '../../support/cluster-project.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';

/** The server answers before it has written the commit, and writes and sends its WAL only every ten seconds. */
const planted = 'setting synchronous_commit off; setting wal_writer_delay 10s';

let project: ClusterProject;

beforeAll(async () => {
  project = await ClusterProject.open();
  const file = join(project.directory, 'images/server/node/postgres/configuration.sh');
  const text = readFileSync(file, 'utf8');
  expect(text).toContain('setting synchronous_commit on');
  writeFileSync(file, text.replace('setting synchronous_commit on', planted));
  await project.mustStart({}, { deadline: 540_000 });
});
showLogsOfFailed(() => project);
afterAll(async () => project.close());

it('fails at the first kill, names the lost rows, and makes no further fault', async () => {
  const { status, stdout, output } = await project.npm('drill', '--faults', '--yes', '--markdown');
  expect(status, output).toBe(1);
  expect(stdout).toContain('**Drill failed.');
  const [, missing] = /- Kill the primary \(\S+\): (\d+) acknowledged rows? (?:is|are) missing/.exec(stdout) ?? [];
  expect(Number(missing), output).toBeGreaterThan(0);
  expect(stdout).toMatch(new RegExp(`^\\| Kill the primary \\|.* \\| ${missing} \\| [\\d.]+ s \\| failed \\|$`, 'm'));
  expect(stdout).toContain(
    'did not hang the primary, kill a standby or make a switchover: it stopped at an earlier problem',
  );
  expect(await project.sqlAtPrimary("select count(*) from pg_database where datname ~ 'drill'")).toBe('0');
});
