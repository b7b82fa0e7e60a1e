/** How long an upgrade lets clients wait: estimated from the catalog, or rehearsed on a copy of the schema. history.ts has the rest. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { defaultMaxUpgradePause, oldestVersion } from '../../../cluster/postgres-version.js';
import type { Docker } from '../../access/docker.js';
import { volumeDirectory } from '../../access/image/paths.js';
import { answerOf, runIn } from '../../access/image/client.js';
import { postgresCommands } from '../../access/ask-server.js';
import { inEachDatabase, type Query } from '../../catalog/session.js';
import { UserError } from '../../lib/errors.js';
import { required } from '../../lib/shell.js';
import { listDatabases } from './indexes.js';
import type { Primary } from './obstacles.js';
import { searchPathAdvice } from './search-path.js';

/** Seconds on two cores; `npm run bench -- major-upgrade` shows the estimate beside the pause. `stopAndStart` is what a rehearsal lacks. */
const costs = { stopAndStart: 5, conversion: 2, database: 0.7, relation: 0.002, largeObject: 0.0002 };

/** Milliseconds. */
const deadline = 6 * 3_600_000;

interface Counts {
  readonly databases: number;
  /** With indexes, sequences and TOAST tables. */
  readonly relations: number;
  readonly largeObjects: number;
}

const countsQuery = `select (select count(*) from pg_class where oid >= 16384)::float8 as relations,
                            (select count(*) from pg_largeobject_metadata)::float8 as "largeObjects"`;

async function count(query: Query): Promise<Counts> {
  const counts = { databases: 0, relations: 0, largeObjects: 0 };
  await inEachDatabase(await listDatabases(query), async (database) => {
    const [row] = await query<Omit<Counts, 'databases'>>(countsQuery, { database, deadline });
    counts.databases += 1;
    counts.relations += row?.relations ?? 0;
    counts.largeObjects += row?.largeObjects ?? 0;
  });
  return counts;
}

/** Seconds. */
export function maxPauseOf({ maxUpgradePause }: Pick<HookCluster, 'maxUpgradePause'>): number {
  return maxUpgradePause ?? defaultMaxUpgradePause;
}

/** Seconds. */
export async function estimatePause(query: Query): Promise<number> {
  const { databases, relations, largeObjects } = await count(query);
  return withRest(costs.conversion + databases * costs.database + relations * costs.relation, largeObjects);
}

/** A dump of the schema has no large objects, although pg_upgrade creates each. */
function withRest(conversion: number, largeObjects: number): number {
  return Math.ceil(costs.stopAndStart + conversion + largeObjects * costs.largeObject);
}

/** Runs pg_upgrade on the machine that will run it in the pause. @returns seconds @throws UserError if it fails */
export async function rehearsePause(
  cluster: HookCluster,
  { container, query }: Primary,
  docker: Docker,
): Promise<number> {
  const [first] = cluster.nodes;
  if (first === undefined) throw new Error('a cluster has one server at least');
  const dumped = await runIn(docker, container, postgresCommands.dumpSchema(oldestVersion), { deadline });
  const schema = required(dumped, 'the dump of the schema', 'pg_upgrade makes the same, so fix that first');
  const { image, memory, environment } = cluster.server;
  const volumes = [`${first.volume}:${volumeDirectory}:ro`];
  const input = `${Buffer.from(cluster.reloadable).toString('base64')}\n${schema}\n`;
  const rehearsal = { image, memory, environment, volumes, command: ['upgrade', 'rehearse'] } as const;
  const outcome = await docker.engineOf(first.volume).runContainer(rehearsal, { input, deadline });
  const { ok, stdout, cause } = answerOf(outcome);
  const advice = cause.includes('during inlining') ? `; ${searchPathAdvice}` : '';
  if (!ok) throw new UserError(`its rehearsal on a copy of the schema has failed: ${cause}${advice}`);
  return withRest(Number(stdout) / 1000, (await count(query)).largeObjects);
}
