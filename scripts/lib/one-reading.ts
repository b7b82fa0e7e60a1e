/**
 * Lets a pass over a cluster ask each question once. An answer serves until this process changes something or waits.
 * Whatever it sends counts as a change, unless it is sent within onlyReading(). Outside a pass nothing is shared.
 */
import { AsyncLocalStorage } from 'node:async_hooks';

/** What an answer is about. A command in a server, or a statement, makes no container come or go. */
export type Subject = 'engines' | 'servers';

interface Kept {
  readonly answer: Promise<unknown>;
  readonly askedAt: number;
}

interface Pass {
  readonly kept: Readonly<Record<Subject, Map<string, Kept>>>;
  readonly isReading: boolean;
  readonly isShared: boolean;
}

/** Milliseconds. A slow request is a wait too. */
const longestUse = 10_000;

const passes = new AsyncLocalStorage<Pass>();

/** Within another pass, it is a part of that. */
export async function withOneReading<T>(work: () => Promise<T>): Promise<T> {
  if (passes.getStore() !== undefined) return work();
  return passes.run({ kept: { engines: new Map(), servers: new Map() }, isReading: false, isShared: true }, work);
}

/** For `work` that changes nothing of the cluster. */
export async function onlyReading<T>(work: () => Promise<T>): Promise<T> {
  return within({ isReading: true }, work);
}

/** A pass that changes nothing of the cluster. */
export async function readOnlyPass<T>(work: () => Promise<T>): Promise<T> {
  return withOneReading(async () => onlyReading(work));
}

/** For `work` that destroys, or that watches another process: each of its questions is asked. */
export async function afresh<T>(work: () => Promise<T>): Promise<T> {
  return within({ isShared: false }, work);
}

export function isShared(): boolean {
  return passes.getStore()?.isShared === true;
}

/** @param isWhole whether the answer may serve others. Those who have waited for another one ask by themselves. */
export async function shared<T>(
  subject: Subject,
  question: string,
  ask: () => Promise<T>,
  isWhole: (answer: T) => boolean = () => true,
): Promise<T> {
  const answers = isShared() ? passes.getStore()?.kept[subject] : undefined;
  const known = answers?.get(question);
  if (known !== undefined && performance.now() - known.askedAt < longestUse) {
    const answer = (await known.answer) as T;
    if (isWhole(answer)) return answer;
  }
  const own = { answer: onlyReading(ask), askedAt: performance.now() };
  answers?.set(question, own);
  return own.answer.catch((error: unknown) => {
    answers?.delete(question);
    throw error;
  });
}

/** For the ways to engines and servers. An answer from during the request is of no use after it either. */
export async function mayChange<T>(subject: Subject, request: () => Promise<T>): Promise<T> {
  if (passes.getStore()?.isReading === true) return request();
  endReading(subject);
  try {
    return await request();
  } finally {
    endReading(subject);
  }
}

/** Call it after a wait, and when another process may have changed the cluster. */
export function endReading(subject: Subject = 'engines'): void {
  const kept = passes.getStore()?.kept;
  kept?.servers.clear();
  if (subject === 'engines') kept?.engines.clear();
}

async function within<T>(manner: Partial<Pass>, work: () => Promise<T>): Promise<T> {
  const pass = passes.getStore();
  return pass === undefined ? work() : passes.run({ ...pass, ...manner }, work);
}
