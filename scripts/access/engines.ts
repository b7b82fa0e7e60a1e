/** Which engines a cluster runs on, and which of them has what. Nothing else decides that. */
import type { Endpoint } from '../../cluster/endpoints.js';
import { isActive, isLost, machineIdOf, machineName, type Machine } from '../../cluster/hosts.js';
import { declaredMachines } from './declared-machines.js';
import { Engine } from './engine.js';
import { absentTransport, sshTransport } from './ssh-transport.js';
import { directTransport, type Transport } from './transport.js';

export interface Engines {
  /** The first also does the work that belongs to no server. Those of leaving machines come last; lost ones have none. */
  readonly engines: readonly [Engine, ...Engine[]];
  /** In all states. @default - the cluster runs on the local engine */
  readonly machines?: readonly Machine[] | undefined;
  /** The engine that has, or is to have, the container, volume or network of that name. */
  readonly engineOf: (name: string) => Engine;
  /** The engine whose machine publishes `endpoint`. */
  readonly engineAt: (endpoint: Endpoint) => Engine;
}

/** @param engine the only one. @default - those of the cluster that this hook or command is about */
export function openEngines(engine?: Engine): Engines {
  if (engine !== undefined) return { engines: [engine], engineOf: () => engine, engineAt: () => engine };
  const { prefix, machines } = declaredMachines();
  return enginesFor(prefix, machines);
}

/** The engine of this machine, whether or not the cluster runs on it. */
export function localEngine(): Engine {
  return new Engine('Docker', directTransport());
}

/** Nothing is started before an engine is used. @param machines undefined for a cluster on the local engine */
export function enginesFor(
  prefix: string,
  machines: readonly Machine[] | undefined,
  transportTo: (machine: Machine) => Transport = sshTransport,
): Engines {
  if (machines === undefined) return openEngines(localEngine());
  const all = machines.map((machine) => {
    const name = machineName(machine);
    return new Engine(name, isLost(machine) ? absentTransport(lostText(machine)) : transportTo(machine), machine);
  });
  const inState = (state: Machine['state']) => all.filter(({ machine }) => machine?.state === state);
  const absent = (name: string, problem: string) => new Engine(name, absentTransport(problem));
  const [first = absent('no machine', 'every machine in hosts is marked lost'), ...others] = [
    ...inState('active'),
    ...inState('leaving'),
  ];
  return {
    engines: [first, ...others],
    machines,
    engineOf(name) {
      const id = machineIdOf(prefix, name);
      if (id === undefined) return first;
      const engine = all.find(({ machine }) => machine?.id === id);
      return engine ?? absent(`machine ${id}`, `${name} belongs on machine ${id}, which is not in hosts`);
    },
    engineAt: ({ host }) => [first, ...others, ...all].find(({ machine }) => machine?.address === host) ?? first,
  };
}

/** The id of the server that forms the cluster, and gets the data of a restore. */
export function firstServerId({ engines: [first] }: Engines): number {
  return first.machine?.id ?? 1;
}

/** Why a lost machine is not asked. */
export function lostText(machine: Machine): string {
  return `${machineName(machine)} is marked lost`;
}

/** The same with only the engines that `keep`. Names still lead to their own engines. */
export function onlyEngines<T extends Engines>(all: T, keep: (engine: Engine) => boolean): T {
  const [first = all.engines[0], ...others] = all.engines.filter(keep);
  return { ...all, engines: [first, ...others] };
}

/** Without the machines that are leaving, which get nothing new. */
export function activeEngines<T extends Engines>(all: T): T {
  return onlyEngines(all, ({ machine }) => machine === undefined || isActive(machine));
}

/** Without the machines that do not answer now, for work that any of them can do. */
export async function answeringEngines<T extends Engines>(all: T): Promise<T> {
  if (all.machines === undefined) return all;
  const problems = await Promise.all(all.engines.map(async (engine) => engine.whyUnreachable()));
  return onlyEngines(all, (engine) => problems[all.engines.indexOf(engine)] === undefined);
}

/** One list of what `list` finds on each engine. @throws UnreachableError unless all answer */
export async function fromAll<T>(
  { engines }: { readonly engines: readonly Engine[] },
  list: (engine: Engine) => Promise<readonly T[]>,
): Promise<T[]> {
  return (await Promise.all(engines.map(list))).flat();
}

/** Whether every engine that is to run it has the image. @throws UnreachableError unless all answer */
export async function hasImage(tag: string, all: Engines): Promise<boolean> {
  const { engines } = activeEngines(all);
  return (await Promise.all(engines.map(async (engine) => engine.hasImage(tag)))).every(Boolean);
}

/** Cause and fix if an engine does not answer within `deadline` milliseconds; undefined if all do. */
export async function whyUnreachable({ engines }: Engines, deadline?: number): Promise<string | undefined> {
  const problems = await Promise.all(engines.map(async (engine) => engine.whyUnreachable(deadline)));
  return problems.find((problem) => problem !== undefined);
}

/** Calls `work` once for each engine that has some of `items`, with those items. */
export async function onTheirEngines<T, R>(
  { engineOf }: Engines,
  items: readonly T[],
  nameOf: (item: T) => string,
  work: (engine: Engine, own: readonly T[]) => Promise<R>,
): Promise<R[]> {
  const shares = new Map<Engine, T[]>();
  for (const item of items) {
    const engine = engineOf(nameOf(item));
    shares.set(engine, [...(shares.get(engine) ?? []), item]);
  }
  return Promise.all([...shares].map(async ([engine, own]) => work(engine, own)));
}
