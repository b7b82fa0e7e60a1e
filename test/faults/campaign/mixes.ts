/** The kinds of rounds, and how often each is drawn. Pure. */
import fc from 'fast-check';
import { atOnce } from '../bulk/schedule.js';
import { losses } from '../verbs/losses.js';
import { processNames } from '../verbs/processes.js';
import { fillNames, leavesFilesInCrash, oversizedNames, type Overflow } from './oversized.js';
import type { Act, Blow, Burst, Cut, Mix, OccasionName, Round, SideLoadName, Step } from './schedule.js';

export const mixes: readonly Mix[] = [
  'all',
  'failovers',
  'power',
  'old-age',
  'hosts',
  'taken-back',
  'volleys',
  'full-disks',
];

export const sideLoads: readonly SideLoadName[] = [
  'bulk writes',
  'reports',
  'stopped readers',
  'base backups',
  'session tables',
  'checkpoints',
  'Raft entries',
];

type Faults = Pick<
  Round,
  'victims' | 'steps' | 'loss' | 'split' | 'all' | 'cut' | 'strikes' | 'takeBack' | 'volley' | 'overflow'
>;

const noFaults: Faults = {
  victims: [],
  steps: [],
  loss: undefined,
  split: undefined,
  all: undefined,
  cut: undefined,
  strikes: [],
  takeBack: false,
  volley: [],
  overflow: undefined,
};

/** Beside a commit that is taken back: more WAL would make the standby write its pages before it has read them. */
const quiet = { loads: [], lag: undefined, saturated: 0 };

/** Above every timeout of the cluster but the next. */
const longest = 5_000;
/** A primary that gets no commit confirmed gives up after 10 s (R28). */
const longestBlock = 13_000;
/** The others have elected a leader by then. */
const failover = 3_000;

const upTo = (max: number) => fc.integer({ min: 0, max });
const times = { at: upTo(1_500), lasts: fc.oneof(fc.constant(300), upTo(longest), fc.constant(longest)) };
const sometimes = <T>(arbitrary: fc.Arbitrary<T>, weight: number, otherwise: T, itsWeight: number) =>
  fc.oneof({ arbitrary, weight }, { arbitrary: fc.constant(otherwise), weight: itsWeight });

/** @param number of the round */
export function roundArbitrary(mix: Mix, nodes: number, number: number): fc.Arbitrary<Omit<Round, 'number' | 'nodes'>> {
  if (mix === 'old-age') {
    // half of its power rounds are of all servers, because some failovers are power cuts of the primary alone
    return number % 2 === 1 ? roundArbitrary('failovers', nodes, number) : roundArbitrary('power', nodes, number % 4);
  }
  // side loads and busy cores make a round several times as long
  const rarity = mix === 'all' ? 1 : 5;
  const loads = fc.tuple(...sideLoads.map((name) => sometimes<SideLoadName[]>(fc.constant([name]), 2, [], 3 * rarity)));
  return faultsOf(mix, nodes, number).chain((faults) =>
    fc
      .record({
        loads: loads.map((lists) => lists.flat()),
        burst: burstArbitrary(mix),
        lag: lagArbitrary(faults, nodes),
        saturated: sometimes(fc.integer({ min: 1_000, max: longest }), 1, 0, 5 * rarity),
      })
      .map((beside) => ({ ...faults, ...beside, ...(faults.takeBack && quiet) })),
  );
}

function faultsOf(mix: Exclude<Mix, 'old-age'>, nodes: number, number: number): fc.Arbitrary<Faults> {
  const weighted = (...kinds: [number, fc.Arbitrary<Partial<Faults>>][]) =>
    fc.oneof(...kinds.map(([weight, arbitrary]) => ({ weight, arbitrary }))).map((some) => ({ ...noFaults, ...some }));
  const withOthers = nodes > 1 ? 1 : 0;
  // below five servers a minority is one server, which `partition` cuts off
  const withPairs = nodes >= 5 ? 1 : 0;
  switch (mix) {
    case 'all':
      // in turn, so that a short campaign has some too
      if (number % 5 === 3) return faultsOf('volleys', nodes, number);
      if (number % 10 === 5) return weighted([1, fc.record({ overflow: overflowArbitrary(nodes, oversizedNames) })]);
      return weighted(
        [8, someSteps(nodes)],
        [2 * withOthers, lossy(nodes)],
        [1, everyone(nodes)],
        [2 * withOthers, fc.record({ strikes: atOnce })],
        [3, powerCut(nodes, 'some')],
        [1, powerCut(nodes, 'all')],
        [8 * withPairs, split(nodes)],
        [3 * withPairs, takeBack(nodes)],
      );
    case 'volleys':
      return weighted([1, volley(nodes)]);
    case 'full-disks': {
      // in turn, so that the first three rounds have every fill, and the next three have statements
      const fill = fillNames[(number - 1) % (2 * fillNames.length)];
      const overflow = overflowArbitrary(nodes, fill === undefined ? oversizedNames : [fill]);
      return weighted([3, fc.record({ overflow })], [2, overflowBesideStep(nodes, overflow)]);
    }
    case 'taken-back':
      return weighted([1, takeBack(nodes)]);
    case 'failovers':
      return weighted([10, deposal(nodes)], [withOthers, fc.record({ strikes: atOnce })], [withPairs, split(nodes)]);
    case 'power':
      return weighted([1, powerCut(nodes, number % 3 === 0 ? 'all' : 'some')]);
    case 'hosts':
      return weighted(
        [8 * withOthers, badNetwork(nodes)],
        [2 * withPairs, split(nodes)],
        [4, powerCut(nodes, 'some')],
        [1, powerCut(nodes, 'all')],
        [3, someSteps(nodes)],
        [withOthers, lossy(nodes)],
      );
  }
}

/** Without a burst, several promotions fall into one segment. */
function burstArbitrary(mix: Mix): fc.Arbitrary<Burst> {
  const sized = (rows: Burst['rows'], max: number) =>
    fc.record({ rows: fc.constant(rows), megabytes: sometimes(fc.integer({ min: max / 4, max }), 5, 0, 1) });
  const wal = fc.oneof(
    { weight: mix === 'all' ? 1 : 4, arbitrary: sized('wide', mix === 'failovers' ? 112 : 48) },
    { weight: 1, arbitrary: sized('narrow', mix === 'power' ? 24 : 64) },
  );
  return fc
    .tuple(wal, fc.record({ entries: upTo(12), checkpoint: sometimes(fc.constant(true), 2, false, 1) }))
    .map(([one, other]) => ({ ...one, ...other }));
}

/** Mostly of a standby that breaks, too, and for as long as its faults last. */
function lagArbitrary({ victims, steps, split, cut, overflow }: Faults, nodes: number): fc.Arbitrary<Round['lag']> {
  // the disks are filled only when all is replayed
  if (nodes === 1 || overflow !== undefined) return fc.constant(undefined);
  const standbys = victims.filter((position) => position > 0);
  const end = Math.max(0, ...[...steps, split, cut].map((timed) => (timed ? timed.at + timed.lasts : 0)));
  const lag = fc.record({
    position: fc.constantFrom(...(standbys.length > 0 ? standbys : positionsOf(nodes).slice(1))),
    lasts: upTo(2_000).map((more) => end + more),
  });
  return sometimes<Round['lag']>(lag, standbys.length > 0 ? 6 : 1, undefined, 4);
}

function positionsOf(nodes: number): number[] {
  return Array.from({ length: nodes }, (_, index) => index);
}

/** The primary is where it hurts: half of the orders begin with it. */
function order(nodes: number): fc.Arbitrary<number[]> {
  return fc
    .tuple(fc.boolean(), fc.shuffledSubarray(positionsOf(nodes), { minLength: nodes }))
    .map(([primaryFirst, all]) => (primaryFirst ? [0, ...all.filter((position) => position !== 0)] : all));
}

/** Of a single server, that one. */
function minorityOf(nodes: number): number {
  return Math.max(1, Math.floor((nodes - 1) / 2));
}

function someSteps(nodes: number): fc.Arbitrary<Partial<Faults>> {
  const minority = minorityOf(nodes);
  return fc.record({
    victims: order(nodes).map((all) => all.slice(0, minority)),
    steps: fc.array(stepArbitrary(minority, nodes), { minLength: 1, maxLength: 3 }),
  });
}

/** Long enough for an election. Of a partition, half are between two servers only. */
function badNetwork(nodes: number): fc.Arbitrary<Partial<Faults>> {
  const minority = minorityOf(nodes);
  const partition = fc.record({
    verb: fc.constant('partition'),
    direction: fc.constantFrom('to', 'from', 'to and from'),
    peer: fc.option(fc.constantFrom(...positionsOf(nodes)), { nil: undefined, freq: 2 }),
  });
  const loss = fc.record({ verb: fc.constant('loseSomePackets'), percent: fc.constantFrom(2, 10, 30, 60) });
  const act: fc.Arbitrary<Act> = fc.oneof(
    { weight: 4, arbitrary: partition },
    { weight: 2, arbitrary: loss },
    { weight: 1, arbitrary: fc.record({ verb: fc.constant('disconnect') }) },
  );
  const lasts = fc.integer({ min: failover, max: longestBlock });
  return fc.record({
    victims: order(nodes).map((all) => all.slice(0, minority)),
    steps: fc.array(fc.record({ victim: fc.nat(minority - 1), act, at: times.at, lasts }), {
      minLength: 1,
      maxLength: 3,
    }),
  });
}

function lossy(nodes: number): fc.Arbitrary<Partial<Faults>> {
  return fc.record({
    victims: order(nodes).map((all) => all.slice(0, 1)),
    steps: fc.array(stepArbitrary(1, nodes), { maxLength: 2 }),
    loss: fc.record({ what: fc.constantFrom(...losses), ...times }),
  });
}

function everyone(nodes: number): fc.Arbitrary<Partial<Faults>> {
  return fc.record({ victims: order(nodes), all: fc.constantFrom('kill', 'stop', 'pause', 'disconnect') });
}

/** The primary and some standbys get WAL that the majority never sees. Each may be killed before the network is back. */
function split(nodes: number): fc.Arbitrary<Partial<Faults>> {
  const minority = minorityOf(nodes);
  const killed = (victim: number) => {
    const step = fc.record({ at: fc.integer({ min: 1_000, max: 2_000 }), lasts: upTo(longest) });
    const steps = step.map((timed): Step[] => [{ victim, act: { verb: 'kill' }, ...timed }]);
    return sometimes(steps, 1, [], 1);
  };
  return fc.record({
    victims: order(nodes).map((all) => [0, ...all.filter((position) => position !== 0)].slice(0, minority)),
    split: fc.record({ at: upTo(300), lasts: fc.integer({ min: failover, max: longest }) }),
    steps: fc.tuple(...positionsOf(minority).map(killed)).map((lists) => lists.flat()),
  });
}

function takeBack(nodes: number): fc.Arbitrary<Partial<Faults>> {
  const victims = order(nodes).map((all) => [0, ...all.filter((position) => position !== 0)].slice(0, 2));
  return fc.record({ victims, takeBack: fc.constant(true) });
}

function volley(nodes: number): fc.Arbitrary<Partial<Faults>> {
  const blow = (verb: Blow['verb'], lasts: fc.Arbitrary<number>): fc.Arbitrary<Blow> =>
    fc.record({ verb: fc.constant(verb), megabytes: upTo(48), lasts });
  const withOthers = [blow('switchover', fc.constant(0)), blow('cut', fc.integer({ min: failover, max: longest }))];
  const blows = fc.oneof(blow('kill', upTo(1_000)), ...(nodes > 1 ? withOthers : []));
  return fc.record({ volley: fc.array(blows, { minLength: 2, maxLength: 3 }) });
}

/** The least room is on the primary, on one standby, or on all of them. */
function overflowArbitrary(nodes: number, names: readonly Overflow['statement'][]): fc.Arbitrary<Overflow> {
  const standbys = positionsOf(nodes).slice(1);
  const ofStandbys = (nodes > 1 ? [1, standbys.length] : []).map((count) =>
    fc.shuffledSubarray(standbys, { minLength: count, maxLength: count }),
  );
  return fc.record({
    statement: fc.constantFrom(...names),
    tight: fc.oneof(fc.constant([0]), ...ofStandbys),
    room: fc.integer({ min: 100, max: 250 }),
    // beyond the reserve of 400 MB, a standby that the majority can spare runs full before the statement is ended
    more: fc.oneof(fc.integer({ min: 50, max: 250 }), fc.integer({ min: 450, max: 600 })),
  });
}

/** One ordinary fault while the statement runs. The primary is killed only where that leaves no files for an operator. */
function overflowBesideStep(nodes: number, overflows: fc.Arbitrary<Overflow>): fc.Arbitrary<Partial<Faults>> {
  return fc.tuple(overflows, order(nodes)).chain(([overflow, [victim = 0]]) => {
    const ofPrimary = [
      ...(nodes > 1 ? (['switchover'] as const) : []),
      ...(leavesFilesInCrash(overflow.statement) ? [] : (['kill'] as const)),
    ];
    const verbs = victim === 0 ? ofPrimary : (['kill', 'stop', 'pause', 'pauseReplay'] as const);
    if (verbs.length === 0) return fc.constant<Partial<Faults>>({ overflow });
    const act = fc.constantFrom(...verbs).map((verb): Act => ({ verb }));
    return fc
      .record({ victim: fc.constant(0), act, at: upTo(failover), lasts: times.lasts })
      .map((step) => ({ overflow, victims: [victim], steps: [{ ...step, lasts: durationOf(step) }] }));
  });
}

/** One fault that ends the primary's term, and lasts no longer than that needs. */
function deposal(nodes: number): fc.Arbitrary<Partial<Faults>> {
  const step = (act: Act, lasts: fc.Arbitrary<number>) =>
    fc.record({ at: upTo(300), lasts }).map((timed) => ({ victims: [0], steps: [{ victim: 0, act, ...timed }] }));
  const alone = [
    step({ verb: 'kill' }, upTo(1_000)),
    step({ verb: 'restart' }, fc.constant(0)),
    step({ verb: 'killProcess', process: 'postmaster' }, fc.constant(0)),
    step({ verb: 'killProcess', process: 'backend' }, fc.constant(0)),
    fc.record({
      victims: fc.constant([0]),
      cut: fc.record({ at: upTo(300), lasts: upTo(500), aim: fc.constant(undefined) }),
    }),
  ];
  const withOthers = [
    step({ verb: 'switchover' }, fc.constant(0)),
    step({ verb: 'partition', direction: 'to', peer: undefined }, fc.constant(failover)),
  ];
  return fc.oneof(...alone, ...(nodes > 1 ? withOthers : []));
}

/** Milliseconds into each operation: about as long as it takes with a small database. */
const occasions: Readonly<Record<OccasionName, number>> = {
  'a clone': 1_000,
  'a rewind': 1_000,
  'a roll': 1_500,
  'a removal': 100,
  'an addition': 300,
};

function powerCut(nodes: number, extent: 'some' | 'all'): fc.Arbitrary<Partial<Faults>> {
  const count = extent === 'all' ? fc.constant(nodes) : fc.integer({ min: 1, max: Math.max(1, nodes - 1) });
  const names: OccasionName[] = nodes > 1 ? (Object.keys(occasions) as OccasionName[]) : ['a roll'];
  const occasion = sometimes<OccasionName | undefined>(fc.constantFrom(...names), nodes > 1 ? 4 : 1, undefined, 5);
  return fc.tuple(order(nodes), count, occasion).chain(([all, many, during]) => {
    const subjects = { 'a rewind': 0, 'a clone': all.find((position) => position > 0) };
    const subject = (during === 'a rewind' || during === 'a clone' ? subjects[during] : all[0]) ?? 0;
    const cut: fc.Arbitrary<Cut> = fc.record({
      at: upTo(during === undefined ? 1_000 : occasions[during]),
      lasts: fc.oneof(fc.constant(0), upTo(failover)),
      aim: fc.constant(during === undefined ? undefined : { during, subject }),
    });
    return fc.record({ victims: fc.constant(all.slice(0, many)), cut });
  });
}

function stepArbitrary(minority: number, nodes: number): fc.Arbitrary<Step> {
  const position = fc.constantFrom(...positionsOf(nodes));
  const process = fc.constantFrom(...processNames);
  const alone: fc.Arbitrary<Act>[] = [
    fc.record({ verb: fc.constantFrom('kill', 'stop', 'restart') }),
    fc.record({ verb: fc.constantFrom('pause', 'disconnect') }),
    fc.record({ verb: fc.constant('fillDisk') }),
    fc.record({ verb: fc.constant('killProcess'), process }),
    fc.record({ verb: fc.constant('stopProcess'), process }),
  ];
  const withOthers: fc.Arbitrary<Act>[] = [
    fc.record({ verb: fc.constant('removeAndAdd'), asked: position }),
    fc.record({ verb: fc.constantFrom('blockPostgres', 'blockRaft', 'loseLargePackets', 'switchover') }),
    fc.record({
      verb: fc.constant('partition'),
      direction: fc.constantFrom('to', 'from', 'to and from'),
      peer: fc.option(position, { nil: undefined, freq: 2 }),
    }),
  ];
  return fc
    .record({ victim: fc.nat(minority - 1), act: fc.oneof(...alone, ...(nodes > 1 ? withOthers : [])), ...times })
    .map((step) => ({ ...step, lasts: durationOf(step) }));
}

function durationOf({ act: { verb }, lasts }: Step): number {
  if (verb === 'restart' || verb === 'killProcess' || verb === 'switchover') return 0;
  return lasts === longest && (verb === 'blockPostgres' || verb === 'loseLargePackets') ? longestBlock : lasts;
}
