/** What a start and a small deploy ask of engines and servers, and how long they take, beside another revision. */
import { hostsSetting } from '../../test/hosts/operator.js';
import { openRig, type Rig } from '../../test/hosts/rig.js';
import { roundTrips } from '../../test/hosts/rig/round-trip.js';
import { ClusterProject } from '../../test/support/cluster-project.js';
import { buildImageOf } from '../../test/support/image.js';
import { docker, type Ended } from '../../test/support/shell.js';
import { chooseCases } from '../choose.js';
import { inTurns, type Benchmark, type Series, type Tools } from '../kit.js';
import { countRequests, engineWays, sqlWays, type Way } from '../requests/count.js';
import { summarize } from '../statistics.js';
import { markdownTable } from '../table.js';
import { secondsOf } from './everyday.js';

const released = 'f393f428';
const deadline = 20 * 60_000;
/** Milliseconds between the operator and each host, there and back. */
const roundTrip = 40;
/** Like a case's `timeLimit`, it is on the ratio of the medians. */
const requestsLimit = 0.25;

const cases = [
  { name: 'start', command: 'start', onHosts: false, timeLimit: 0.7 },
  { name: 'deploy', command: 'deploy', onHosts: false, timeLimit: 0.5 },
  { name: 'deploy-hosts', command: 'deploy', onHosts: true, timeLimit: 0.4 },
] as const;

type Case = (typeof cases)[number];

interface Side {
  readonly label: string;
  readonly project: ClusterProject;
  /** @default - its cluster is on this machine */
  readonly rig: Rig | undefined;
}

interface Sample {
  readonly seconds: number;
  readonly requests: readonly Way[];
}

export const requests: Benchmark = {
  name: 'requests',
  about: `requests and time of a start and of a deploy of work_mem, beside another revision (--beside, by default ${released})`,
  runs: 5,
  cases: cases.map(({ name }) => name),
  heeds: ['beside'],
  async measure(tools) {
    const chosen = chooseCases(cases, tools.only);
    const local = chosen.filter(({ onHosts }) => !onHosts);
    const distant = chosen.filter(({ onHosts }) => onHosts);
    const series = local.length === 0 ? [] : await measureCases(local, tools);
    if (distant.length === 0) return series;
    const rig = await openRig(3);
    try {
      return [...series, ...(await measureCases(distant, tools, rig))];
    } finally {
      await rig.close();
    }
  },
};

/** All on the same two clusters. */
async function measureCases(chosen: readonly Case[], tools: Tools, rig?: Rig): Promise<Series[]> {
  const { beside = released } = tools;
  const context = rig && { hosts: hostsSetting(rig.hosts) };
  const sides: Side[] = [];
  try {
    sides.push({ label: 'this checkout', project: await ClusterProject.open(context, '-own'), rig });
    const other = await ClusterProject.open(context, '-other');
    sides.push({ label: beside, project: other, rig });
    await other.checkOut(beside);
    buildImageOf(other.directory);
    for (const ended of await Promise.all(sides.map(async (side) => runOn(side, 'start')))) secondsOf(ended);
    // only now, so that the images are copied at full speed
    const series = rig === undefined ? [] : [await moveAway(rig)];
    for (const one of chosen) series.push(...(await measureCase(one, sides, tools)));
    return series;
  } finally {
    for (const { project } of sides) await project.close();
  }
}

async function moveAway(rig: Rig): Promise<Series> {
  const operator = { inNetwork: (command: readonly string[]) => rig.asOperator(command) };
  const values: number[] = [];
  for (const host of rig.hosts) {
    await host.delay(roundTrip / 2);
    values.push(...(await roundTrips(operator, host, 5)));
  }
  return { what: 'round trip to a host', unit: 'ms', values };
}

async function measureCase(one: Case, sides: readonly Side[], { runs, signal, say }: Tools): Promise<Series[]> {
  const rows = sides.map((side) => ({ ...side, samples: [] as Sample[] }));
  for (const { run, side } of inTurns(rows, runs)) {
    signal.throwIfAborted();
    const workMem = one.command === 'deploy' ? `${10 + run}MB` : undefined;
    if (workMem !== undefined)
      side.project.configure({ ...side.project.context, postgresSettings: { work_mem: workMem } });
    const { result, requests } = await countRequests(async (env) => runOn(side, one.command, env));
    side.samples.push({ seconds: secondsOf(result), requests });
    if (workMem !== undefined) await expectWorkMem(side, workMem);
  }
  const ways = [...engineWays, ...sqlWays];
  const medians = rows.map(({ label, samples }) => [
    label,
    ...ways.map((way) => String(summarize(samples.map(countOf([way]))).median)),
  ]);
  say(`${markdownTable([`${one.name}, medians`, ...ways], new Set(ways), medians)}\n`);
  const compare = (what: string, unit: Series['unit'], valueOf: (sample: Sample) => number, limit?: number) => {
    const both = rows.map(({ label, samples }) => ({
      what: `${one.name}, ${what}: ${label}`,
      unit,
      values: samples.map(valueOf),
    }));
    const [own = NaN, other = NaN] = both.map(({ values }) => summarize(values).median);
    const ratio: Series = { what: `${one.name}, ${what}: ratio of the medians`, unit: '×', values: [own / other] };
    return [...both, limit === undefined ? ratio : { ...ratio, limit }];
  };
  return [
    ...compare('time', 's', ({ seconds }) => seconds, one.timeLimit),
    ...compare('engines and shells', 'count', countOf(engineWays)),
    ...compare('SQL', 'count', countOf(sqlWays)),
    ...compare('all requests', 'count', countOf(ways), requestsLimit),
  ];
}

function countOf(ways: readonly Way[]): (sample: Sample) => number {
  return ({ requests }) => requests.filter((way) => ways.includes(way)).length;
}

async function runOn({ project, rig }: Side, name: string, env: Readonly<Record<string, string>> = {}): Promise<Ended> {
  const command = ['node', 'scripts/run.mjs', name] as const;
  const [program, ...args] = rig?.asOperator(command) ?? command;
  return project.run(program, args, { deadline, env });
}

/** @throws Error unless every server has that value in force */
async function expectWorkMem({ label, project, rig }: Side, expected: string): Promise<void> {
  for (const [index, name] of ['primary', 'replica1', 'replica2'].entries()) {
    const engine = rig?.host(index + 1).engine ?? [];
    const psql = ['psql', '-U', 'postgres', '-XAtc', 'SHOW work_mem'];
    const found = await docker(...engine, 'exec', project.container(name), ...psql);
    if (found !== expected) throw new Error(`${label} has deployed work_mem = ${expected}, but ${name} has ${found}`);
  }
}
