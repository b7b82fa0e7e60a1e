/** Finds what on running servers stands in the way of the declared cluster. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { limitConflict } from '../../../cluster/settings/limit-conflict.js';
import { hasLogicalReplication, librariesIn } from '../../../cluster/settings/postgres.js';
import type { Container, Docker } from '../../access/docker.js';
import { readServerFacts, type ServerFacts } from '../../access/server-facts.js';
import {
  declaredSettings,
  limitChangesOf,
  overrideProblem,
  preparedProblem,
  settingsToRestartFor,
} from '../settings/declared-settings.js';
import { merged, someOf, type Findings } from '../../preflight/findings.js';
import { restartObstacle } from '../../status/starting-standby.js';
import { consumersProblem, consumerWarnings, switchoverRefusals, type Answered } from './slot-checks.js';

type Declared = Pick<HookCluster, 'server' | 'definitions' | 'reloadable' | 'limits' | 'backup' | 'standbyOf'>;

export interface Restart {
  readonly container: string;
  /** The settings that it takes only at a start. */
  readonly settings: readonly string[];
}

interface Obstacles extends Findings {
  /** The servers that answered, the primary first. */
  readonly answering: readonly Container[];
  /** Of the first of them. */
  readonly facts: ServerFacts | undefined;
  /** The servers that keep their containers, and are restarted at the end of the deploy. */
  readonly restarts: readonly Restart[];
  /** What the deploy goes ahead with, although it may have to wait, or costs a consumer its slot or its connection; in sentences. */
  readonly warnings: readonly string[];
}

/** Asks each server that is to stay. @throws UserError only when Docker itself does not answer */
export async function findServerObstacles(
  containers: readonly Container[],
  cluster: Declared,
  docker: Docker,
): Promise<Obstacles> {
  const staying = containers.filter(({ node }) => cluster.definitions[node] !== undefined);
  const asked = await Promise.all(
    staying.map(async (server) => {
      const answer =
        server.status === 'running'
          ? await readServerFacts(docker, server.container, { tried: librarySettings(server, cluster) })
          : ({ ok: false, down: true, problem: '' } as const);
      return { server, answer };
    }),
  );
  const answered = asked
    .flatMap(({ server, answer }) => (answer.ok ? [{ server, facts: answer.value }] : []))
    .sort((one, other) => Number(one.facts.standby) - Number(other.facts.standby));
  const silent = asked.flatMap(({ server: { container }, answer }): Partial<Findings>[] => {
    if (answer.ok) return [];
    const fix = 'if it is broken, remove its container, which a deploy recreates with its data';
    if (!answer.down) return [{ unanswered: [`${container} could not be checked: ${answer.problem}; ${fix}`] }];
    return [{ unchecked: [`The slots, tablespaces and settings of ${container}: its PostgreSQL does not run.`] }];
  });
  const leaving = await askLeaving(containers, cluster, docker);
  const isRolled = staying.some((server) => !isKept(server, cluster));
  const primary = answered.find(({ facts }) => !facts.standby);
  const leader = primary ?? leaving.answered.find(({ facts }) => !facts.standby);
  // an interrupted deploy has added these, and they copy the data after the roll. The roll itself counts the members
  const added = asked.filter(({ server, answer }) => !answer.ok && answer.down && isKept(server, cluster));
  const conflict =
    isRolled &&
    leader !== undefined &&
    limitConflict(limitChangesOf(leader.facts, cluster), containers.length - added.length);
  const refusals = [
    ...answered.flatMap(({ server, facts }) => obstaclesOf(server, facts, cluster)),
    ...(typeof conflict === 'string' ? [conflict] : []),
  ];
  // the reconciler restarts no server of a standby cluster before its promotion
  const isFollowing = cluster.standbyOf !== undefined && leader === undefined;
  const restarts = (isFollowing ? [] : answered)
    .filter(({ server }) => isKept(server, cluster))
    .map(({ server: { container }, facts }) => ({ container, settings: settingsToRestartFor(facts, cluster) }))
    .filter(({ settings }) => settings.length > 0);
  const answering = answered.map(({ server }) => server);
  const slots = judgeSlots([...answered, ...leaving.answered], staying, cluster, restarts);
  const unchecked = [...untriedSettings(answering, cluster), ...leaving.unchecked];
  const found = merged({ refusals: [...refusals, ...slots.refusals], unchecked }, ...silent);
  const restartsStandby = staying.length > 1 && (isRolled || restarts.length > 0);
  const awaited = restartsStandby ? restartObstacle(primary?.facts.overflowed ?? []) : undefined;
  const warnings = slots.warnings.concat(awaited === undefined ? [] : `The deploy waits, and may stop: ${awaited}.`);
  return { ...found, answering, facts: answered[0]?.facts, restarts, warnings };
}

/** Their slots go with them. One that is broken must not stop its own removal. */
async function askLeaving(containers: readonly Container[], cluster: Declared, docker: Docker) {
  const leaving = containers.filter(({ node, status }) => !(node in cluster.definitions) && status === 'running');
  const asked = await Promise.all(
    leaving.map(async (server) => ({ server, answer: await readServerFacts(docker, server.container) })),
  );
  return {
    answered: asked.flatMap(({ server, answer }) => (answer.ok ? [{ server, facts: answer.value }] : [])),
    unchecked: asked.flatMap(({ server, answer }) =>
      answer.ok || answer.down ? [] : [`The slots of ${server.container}: ${answer.problem}.`],
    ),
  };
}

function judgeSlots(
  answered: readonly Answered[],
  staying: readonly Container[],
  cluster: Declared,
  restarts: readonly Restart[],
) {
  const primary = answered.find(({ facts }) => !facts.standby);
  const others = staying.filter((server) => server !== primary?.server);
  const switches =
    primary !== undefined &&
    others.length > 0 &&
    (!isKept(primary.server, cluster) || restarts.some(({ container }) => container === primary.server.container));
  const standbys = others.map((other) => answered.find(({ server }) => server === other)?.facts);
  return {
    refusals: switches ? switchoverRefusals(primary, standbys) : [],
    warnings: answered.flatMap((one) => consumerWarnings(one, cluster, switches)),
  };
}

function isKept({ node, definition }: Container, { definitions }: Declared): boolean {
  return definition === definitions[node];
}

/**
 * PostgreSQL starts with a misspelt or invalid setting of a library, and only warns, so the trial passes. A server that
 * has the library as it is declared can tell.
 */
function librarySettings({ image, environment = [] }: Container, cluster: Declared): Record<string, string> {
  const declared = librariesIn(cluster.server.environment);
  if (image !== cluster.server.image || librariesIn(environment).some((one) => !declared.includes(one))) return {};
  return Object.fromEntries(Object.entries(declaredSettings(cluster)).filter(([name]) => name.includes('.')));
}

/** A server that lacks a library accepts any setting of it. A prefix need not be the library's name, as with pg_cron. */
function untriedSettings(answering: readonly Container[], cluster: Declared): string[] {
  const libraries = (environment: readonly string[] = []) => librariesIn(environment).sort().join();
  const canTell = ({ image, environment }: Container) =>
    image === cluster.server.image && libraries(environment) === libraries(cluster.server.environment);
  const names = Object.keys(declaredSettings(cluster)).filter((name) => /^(?!pgraft\.).+\./.test(name));
  if (names.length === 0 || answering.some(canTell)) return [];
  return [
    `Whether the preloaded libraries accept ${someOf(names)}: no server runs with the declared image and libraries yet.`,
  ];
}

function obstaclesOf(server: Container, facts: ServerFacts, cluster: Declared): string[] {
  const ofContainer = isKept(server, cluster)
    ? [buffersProblem(facts, cluster.server.memory)]
    : [slotsProblem(server, facts, cluster), tablespacesProblem(facts), consumersProblem(facts, cluster)];
  const problems = [...ofContainer, preparedProblem(facts, cluster), overrideProblem(facts, cluster)];
  return [
    ...problems.flatMap((problem) => (problem === undefined ? [] : [`${server.container} ${problem}`])),
    ...facts.rejected.map((error) => `PostgreSQL refuses one of postgresSettings: ${error}; correct it, or remove it`),
  ];
}

function slotsProblem(
  server: Container,
  { logicalSlots, standby }: ServerFacts,
  cluster: Declared,
): string | undefined {
  if (logicalSlots.length === 0 || hasLogicalReplication(cluster.server.environment)) return undefined;
  if (hasLogicalReplication(server.environment ?? [])) {
    const copies = standby ? "; a copy of the primary's slot goes within 30 s of that slot" : '';
    return (
      `has logical replication slots (${logicalSlots.join(', ')}), which need logicalReplication; ` +
      `keep that on, or drop them with pg_drop_replication_slot()${copies}`
    );
  }
  if (declaredSettings(cluster)['wal_level']?.toLowerCase() === 'logical') return undefined;
  return (
    `has logical replication slots (${logicalSlots.join(', ')}), with which it starts only with wal_level = 'logical'; ` +
    'keep that in postgresSettings, or drop them with pg_drop_replication_slot()'
  );
}

function tablespacesProblem({ tablespaces }: ServerFacts): string | undefined {
  if (tablespaces.length === 0) return undefined;
  return (
    `has tablespaces outside of its volume (${tablespaces.join(', ')}), whose data would be gone with the container; move it ` +
    '(ALTER TABLE ALL IN TABLESPACE ... SET TABLESPACE pg_default, in each database), then DROP TABLESPACE'
  );
}

const blocksOfMebibyte = 128;

/** Docker lowers the limit of a running server, whose buffers follow only at its next start. @param memory MiB */
function buffersProblem({ running }: ServerFacts, memory: number): string | undefined {
  const { setting = '0', file = '' } = running['shared_buffers'] ?? {};
  const size = Number(setting) / blocksOfMebibyte;
  if (memory === 0 || !/\/sized-[^/]*\.conf$/.test(file) || size <= (memory * 2) / 3) return undefined;
  return (
    `runs with shared_buffers = ${size}MB, with which memory = ${memory} MiB would get it killed; set shared_buffers ` +
    `to '${Math.floor(memory / 4)}MB' in postgresSettings in the same deploy, which replaces the servers one by one`
  );
}
