/**
 * How long each driver cannot write when the primary dies: `node --import tsx bench/clients/run.ts [driver…]`, on the running cluster of the
 * settings in force, whose primary is killed and started again each time. bench/README.md tells what has to be installed.
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { loadSettings } from '../../cluster/settings/load.js';
import { main } from '../../scripts/lib/command.js';
import { projectDirectory } from '../../scripts/lib/paths.js';
import { $ } from '../../scripts/lib/shell.js';
import { driverUrl, type Driver } from '../../scripts/status/driver-urls.js';
import { problemsOf } from '../../scripts/status/health.js';
import { withLive, type Live } from '../../scripts/access/open.js';
import { readExistingCluster } from '../../scripts/access/read.js';
import { pickPrimary, type ClusterView } from '../../scripts/access/view.js';
import { summarize } from '../statistics.js';

const kills = 5;
const limits = { healthy: 90_000, written: 30_000 };

/** The program for each driver; the URL, or the URLs, come behind it. */
const programs: Readonly<Partial<Record<Driver, readonly string[]>>> = {
  psycopg: ['python3', 'psycopg_client.py'],
  asyncpg: ['python3', 'asyncpg_client.py'],
  pgx: ['go', 'run', '.', 'pgx'],
  'lib/pq': ['go', 'run', '.', 'lib/pq'],
  postgres: ['node', 'postgres-client.mjs'],
  'node-postgres': ['node', 'node-postgres-client.mjs'],
  jdbc: ['java', 'JdbcClient.java'],
};

await main(async () => {
  const settings = loadSettings(projectDirectory);
  const asked = process.argv.slice(2);
  await withLive(settings, async (live) => {
    const password = live.secrets?.application_password;
    if (password === undefined) throw new Error(`cluster ${settings.prefix} has no secrets`);
    const table = 'set role app; create table if not exists client_tries (id bigserial)';
    const { container } = pickPrimary(await healthy(live));
    const made = await $`docker exec ${container} psql --quiet --dbname app --command ${table}`;
    if (made.exitCode !== 0) throw new Error(made.stderr);
    for (const driver of Object.keys(programs) as Driver[]) {
      if (asked.length > 0 && !asked.includes(driver)) continue;
      const gaps = await tryDriver(driver, live, password);
      const { median, max, n } = summarize(gaps);
      const [usual, longest] = [median, max].map((ms) => (ms / 1000).toFixed(2));
      console.log(`${driver.padEnd(14)} median ${usual} s, longest ${longest} s without a write, of ${n} kills`);
    }
  });
  return 0;
});

async function tryDriver(driver: Driver, live: Live, password: string): Promise<number[]> {
  const { nodes } = await healthy(live);
  const endpoints = nodes.flatMap(({ endpoint }) => endpoint ?? []);
  const urls =
    driver === 'node-postgres'
      ? endpoints.map((one) => driverUrl(driver, { endpoints: [one], session: 'read-write', password }))
      : [driverUrl(driver, { endpoints, session: 'read-write', password })];
  const [program = '', ...args] = programs[driver] ?? [];
  const client = spawn(program, [...args, ...urls], { cwd: import.meta.dirname, detached: true });
  const writes: number[] = [];
  const said: string[] = [];
  createInterface({ input: client.stdout }).on('line', (line) => writes.push(Number(line)));
  createInterface({ input: client.stderr }).on('line', (line) => said.push(line));
  const gaps: number[] = [];
  try {
    for (let kill = 0; kill < kills; kill += 1) {
      await writtenAfter(Date.now());
      const { container } = pickPrimary(await healthy(live));
      const killed = Date.now();
      await $`docker kill ${container}`;
      // what was acknowledged before the server was dead is none of the next one
      await writtenAfter(killed + 1_000);
      const around = writes.filter((at) => at > killed - 1_000);
      gaps.push(Math.max(...around.slice(1).map((at, index) => at - (around[index] ?? at))));
      await $`docker start ${container}`;
    }
  } finally {
    if (client.pid !== undefined) process.kill(-client.pid, 'SIGKILL');
  }
  return gaps;

  async function writtenAfter(moment: number): Promise<void> {
    const until = Date.now() + limits.written;
    while ((writes.at(-1) ?? 0) <= moment) {
      if (Date.now() > until) throw new Error(`${driver} does not write: ${said.slice(-3).join('; ')}`);
      await sleep(20);
    }
  }
}

async function healthy(live: Live): Promise<ClusterView> {
  const until = Date.now() + limits.healthy;
  for (;;) {
    const view = await readExistingCluster(live);
    const problems = problemsOf(view);
    if (problems.length === 0) return view;
    if (Date.now() > until) throw new Error(`the cluster is not healthy: ${problems.join('; ')}`);
    await sleep(200);
  }
}
