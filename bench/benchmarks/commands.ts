/** How long the everyday commands take beside those of 0.4.0, and how much of that is Terraform's. */
import { containersOn, hostsSetting } from '../../test/hosts/operator.js';
import { openRig, type Rig } from '../../test/hosts/rig.js';
import { roundTrips } from '../../test/hosts/rig/round-trip.js';
import { ClusterProject } from '../../test/support/cluster-project.js';
import { buildImageOf } from '../../test/support/image.js';
import { docker, dockerLines } from '../../test/support/shell.js';
import { chooseCases } from '../choose.js';
import { recordSpans, secondsIn, terraformsOwn, type Span } from '../commands/spans.js';
import { inTurns, type Benchmark, type Series, type Tools } from '../kit.js';
import { summarize } from '../statistics.js';

/** The limits are goals that were set against this release, so it stays when a newer one appears. */
const baseline = { version: '0.4.0', commit: '242d6835' };
/** Milliseconds for one command. */
const deadline = 10 * 60_000;
/** Milliseconds between the operator and each host, there and back. */
const roundTrip = 40;

/** Each is named after its command. The limit is on the ratio of the medians. */
const cases = [
  { name: 'start', isFar: false, limit: 0.6 },
  { name: 'status', isFar: true, limit: 0.6 },
  { name: 'deploy', isFar: true, limit: 0.4 },
] as const;

type Case = (typeof cases)[number];

interface Side {
  readonly label: string;
  readonly project: ClusterProject;
  /** Undefined if its cluster is on this machine. */
  readonly rig: Rig | undefined;
}

interface Sample {
  readonly seconds: number;
  readonly spans: readonly Span[];
}

export const commands: Benchmark = {
  name: 'commands',
  about: `an idle start on this machine, and status and a deploy of work_mem on test hosts ${roundTrip} ms away, in turns with ${baseline.version}`,
  runs: 5,
  cases: cases.map(({ name }) => name),
  async measure(tools) {
    const chosen = chooseCases(cases, tools.only);
    const [near, far] = [chosen.filter(({ isFar }) => !isFar), chosen.filter(({ isFar }) => isFar)];
    const series = near.length === 0 ? [] : await measureCases(near, tools);
    if (far.length === 0) return series;
    const rig = await openRig(3);
    try {
      return [...series, ...(await measureCases(far, tools, rig))];
    } finally {
      await rig.close();
    }
  },
};

/** All on the same two clusters. */
async function measureCases(chosen: readonly Case[], tools: Tools, rig?: Rig): Promise<Series[]> {
  // as in the measurements that the limits were set against
  const context = rig && { hosts: hostsSetting(rig.hosts), backup: false, protectData: false };
  // the release does not have this setting
  const own = context && { ...context, firewall: 'own' };
  const sides: Side[] = [];
  try {
    sides.push({ label: 'this checkout', project: await ClusterProject.open(own, '-own'), rig });
    const released = await ClusterProject.open(context, '-released');
    sides.push({ label: baseline.version, project: released, rig });
    await released.checkOut(baseline.commit);
    const images = sides.map(({ project }) => buildImageOf(project.directory));
    await Promise.all(rig?.hosts.map(async (host) => host.load(...images)) ?? []);
    // neither may still be deploying when the other's failure closes the projects
    for (const outcome of await Promise.allSettled(sides.map(async (side) => secondsOf('start', side))))
      if (outcome.status === 'rejected') throw outcome.reason;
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

async function measureCase({ name, limit }: Case, sides: readonly Side[], { runs, signal }: Tools): Promise<Series[]> {
  const rows = sides.map((side) => ({ ...side, samples: [] as Sample[] }));
  for (const { run, side } of inTurns(rows, runs)) {
    signal.throwIfAborted();
    const { project } = side;
    const workMem = name === 'deploy' ? `${10 + run}MB` : undefined;
    if (workMem !== undefined) project.configure({ ...project.context, postgresSettings: { work_mem: workMem } });
    const before = await containersOf(side);
    const { result: seconds, spans } = await recordSpans(async (env) => secondsOf(name, side, env));
    side.samples.push({ seconds, spans });
    if ((await containersOf(side)) !== before) throw new Error(`${name} of ${side.label} has restarted a container`);
    if (workMem !== undefined) await expectWorkMem(side, workMem);
  }
  const ofBoth = (what: string, unit: Series['unit'], valueOf: (sample: Sample) => number): Series[] =>
    rows.map(({ label, samples }) => ({ what: `${name}, ${label}: ${what}`, unit, values: samples.map(valueOf) }));
  const times = ofBoth('time', 's', ({ seconds }) => seconds);
  const [own = NaN, released = NaN] = times.map(({ values }) => summarize(values).median);
  const shares = [
    ...ofBoth("Terraform's own time", 's', ({ spans }) => terraformsOwn(spans)),
    ...ofBoth("Terraform's share of the time", '×', ({ spans, seconds }) => terraformsOwn(spans) / seconds),
    ...ofBoth('synthesis', 's', ({ spans }) => secondsIn(spans, 'synthesis')),
    ...ofBoth('hooks', 's', ({ spans }) => secondsIn(spans, 'hook')),
  ];
  return [
    ...times,
    {
      what: `${name}: this checkout over ${baseline.version}, of the medians`,
      unit: '×',
      limit,
      values: [own / released],
    },
    ...(name === 'status' ? [] : shares),
    ...ofBoth('docker processes', 'count', ({ spans }) => spans.filter(({ kind }) => kind === 'docker').length),
  ];
}

/** Runs the command without the launcher's setup. @throws Error unless it succeeds */
async function secondsOf(name: string, { label, project, rig }: Side, env = {}): Promise<number> {
  const command = ['node', 'scripts/run.mjs', name] as const;
  const [program, ...args] = rig?.asOperator(command) ?? command;
  const { status, output, milliseconds } = await project.run(program, args, { deadline, env });
  if (status !== 0) throw new Error(`${name} of ${label} ended with status ${status}:\n${output}`);
  return milliseconds / 1000;
}

async function containersOf({ project, rig }: Side): Promise<string> {
  if (rig !== undefined) return (await containersOn(rig.hosts)).join();
  const ids = await dockerLines('ps', '--all', '--quiet', '--filter', `label=pgraft.cluster=${project.prefix}`);
  return docker('inspect', '--format', '{{.Id}} {{.State.StartedAt}}', ...ids.sort());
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
