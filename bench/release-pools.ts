/**
 * Whether the pool of this checkout is as fast as that of a release: pgbench through each to the same server, in turns.
 * It also measures what it costs if every client has a setting of its own.
 */
import { ensureCompanionImage } from '../test/support/image.js';
import { releasedPoolerImage } from '../test/support/released-image.js';
import { docker, mustRun } from '../test/support/shell.js';
import { inTurns, type Series, type Tools } from './kit.js';
import { createPgbenchTables, inside, poolerOf, primaryOf, scale, tpsIn, withContainers } from './pooled-cluster.js';
import { awaitLogin, networkName } from './proxy-rates.js';

const least = 0.93;
/** Of each turn, at the size 1. */
const fullSeconds = 5;

interface Load {
  /** One of pgbench's built-in scripts. */
  readonly script: 'tpcb-like' | 'select-only';
  readonly protocol: 'simple' | 'prepared' | 'extended';
  /** Whether it also runs with a different setting for each client. */
  readonly withSettings: boolean;
}

const loads: readonly Load[] = [
  { script: 'tpcb-like', protocol: 'simple', withSettings: true },
  { script: 'tpcb-like', protocol: 'prepared', withSettings: true },
  { script: 'select-only', protocol: 'simple', withSettings: true },
  { script: 'select-only', protocol: 'prepared', withSettings: true },
  // only this mode uses the unnamed statement, which the pool copies
  { script: 'select-only', protocol: 'extended', withSettings: false },
];

/** Each client of pgbench has its own variables, which last from one transaction to the next. */
const setOnce = String.raw`\if :first
select set_config('app.tenant', cast(:client_id as text), false);
\set first 0
\endif
`;
/** Divides by zero in a client that has another's setting. A pool that loses settings would look too fast. */
const checkSetting = `select 1 / cast(current_setting('app.tenant') = cast(:client_id as text) as int);\n`;

export async function comparePools(tools: Tools, last: { version: string; commit: string }): Promise<Series[]> {
  const { cluster } = tools;
  const images = { released: await releasedPoolerImage(last.commit), current: ensureCompanionImage('pooler') };
  await cluster.start(1, { PGRAFT_POOLER: 'true' });
  try {
    const url = (await cluster.npm('url', '--pooler')).trim();
    await createPgbenchTables(cluster, url);
    const deployed = await poolerOf(cluster);
    const network = await docker('inspect', '--format', networkName, deployed);
    const password = await docker('exec', deployed, 'cut', '-d:', '-f5', '/var/lib/pgraft-pooler/pgpass');
    const input = `password=${password}\nserver=${await primaryOf(cluster)}\n`;
    return await withContainers(async (detach) => {
      const client = await detach('--network', network, '--entrypoint', 'sleep', await cluster.image(), 'infinity');
      // both are started here, so that they differ only in their images
      for (const [host, image] of Object.entries(images)) {
        const id = await detach('--network', network, '--network-alias', host, '--env=PGRAFT_POOLER=primary', image);
        const configure = 'until [ -p /var/lib/pgraft-pooler/orders ]; do sleep 0.1; done; pgraft-pooler configure';
        await mustRun('docker', ['exec', '--interactive', id, 'sh', '-c', configure], { input });
        await awaitLogin(client, id, inside(url, host));
      }
      const series: Series[] = [];
      for (const load of loads)
        series.push(...(await measureLoad(tools, load, { client, url, version: last.version })));
      return series;
    });
  } finally {
    await cluster.remove();
  }
}

/** @param client the container of pgbench, which reaches the pools under the names `released` and `current` */
async function measureLoad(
  { runs, size = 1, signal }: Tools,
  { script, protocol, withSettings }: Load,
  { client, url, version }: { client: string; url: string; version: string },
): Promise<Series[]> {
  const pgbench = async (host: string, text: string, seconds: number) => {
    signal.throwIfAborted();
    const options = `-n -c 16 -j 2 -T ${Math.ceil(seconds)} -M ${protocol} -s ${scale} -D first=1 -f -`.split(' ');
    const command = ['exec', '--interactive', client, 'pgbench', ...options, inside(url, host)];
    return tpsIn((await mustRun('docker', command, { input: text })).stdout);
  };
  const builtIn = (await mustRun('docker', ['exec', client, 'pgbench', '--show-script', script])).stderr;
  const label = `pool, pgbench ${script === 'select-only' ? '-S ' : ''}-M ${protocol}`;
  const sideOf = (name: string, host: string, text: string) => ({ name, host, text, values: [] as number[] });
  const released = sideOf(version, 'released', builtIn);
  const current = sideOf('this checkout', 'current', builtIn);
  const different = sideOf('different settings', 'current', setOnce + builtIn);
  const sides = withSettings ? [released, current, different] : [released, current];

  // not counted: it fills the buffers and the pool
  for (const side of sides) await pgbench(side.host, side === different ? side.text + checkSetting : side.text, 1);
  for (const { side } of inTurns(sides, runs))
    side.values.push(await pgbench(side.host, side.text, fullSeconds * size));

  const shares = (one: typeof current, other: typeof current): Series => ({
    what: `${label}: ${one.name} / ${other.name}, run by run`,
    unit: '×',
    values: one.values.map((tps, run) => tps / (other.values[run] ?? NaN)),
  });
  return [
    ...sides.map(({ name, values }): Series => ({ what: `${label}: ${name}`, unit: 'tps', values })),
    { ...shares(current, released), limit: { least } },
    ...(withSettings ? [shares(different, current)] : []),
  ];
}
