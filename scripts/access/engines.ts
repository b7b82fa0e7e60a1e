/** Which engines a cluster runs on, and which of them has what. Nothing else decides that. */
import type { Endpoint } from '../../cluster/endpoints.js';
import { Engine } from './engine.js';
import { localTransport } from './transport.js';

export interface Engines {
  /** The first also does the work that belongs to no server. */
  readonly engines: readonly [Engine, ...Engine[]];
  /** The engine that has, or is to have, the container, volume or network of that name. */
  readonly engineOf: (name: string) => Engine;
  /** The engine whose machine publishes `endpoint`. */
  readonly engineAt: (endpoint: Endpoint) => Engine;
}

/** A cluster runs on one engine. */
export function openEngines(engine = new Engine('Docker', localTransport())): Engines {
  return { engines: [engine], engineOf: () => engine, engineAt: () => engine };
}

/** The rows of a query from all engines. @throws UnreachableError unless all answer */
export async function rowsOfAll({ engines }: Engines, args: readonly string[]): Promise<string[][]> {
  return (await Promise.all(engines.map(async (engine) => engine.rows(args)))).flat();
}

/** Whether every engine has the image. @throws UnreachableError unless all answer */
export async function hasImage(tag: string, { engines }: Engines): Promise<boolean> {
  return (await Promise.all(engines.map(async (engine) => engine.hasImage(tag)))).every(Boolean);
}

/** Cause and fix if an engine does not answer within `deadline` milliseconds; undefined if all do. */
export async function whyUnreachable({ engines }: Engines, deadline?: number): Promise<string | undefined> {
  const problems = await Promise.all(engines.map(async (engine) => engine.whyUnreachable(deadline)));
  return problems.find((problem) => problem !== undefined);
}

/** Calls `work` once for each engine that has some of `items`, with those items. */
export async function onTheirEngines<T, R>(
  { engines, engineOf }: Engines,
  items: readonly T[],
  nameOf: (item: T) => string,
  work: (engine: Engine, own: readonly T[]) => Promise<R>,
): Promise<R[]> {
  const shares = engines.map((engine) => ({ engine, own: items.filter((item) => engineOf(nameOf(item)) === engine) }));
  return Promise.all(shares.filter(({ own }) => own.length > 0).map(async ({ engine, own }) => work(engine, own)));
}
