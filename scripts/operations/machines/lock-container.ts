/**
 * One machine's part of the lock: a container, whose name Docker gives only once. It lives while its holder feeds its
 * standard input, so a holder that is killed or cut off leaves no lock behind.
 */
import { hostname, userInfo } from 'node:os';
import * as z from 'zod';
import { clusterLabel, nodeLabel } from '../../../cluster/topology.js';
import { preferredOrLatest } from '../../access/server-volumes.js';
import { UnreachableError } from '../../access/docker-errors.js';
import type { Engine } from '../../access/engine.js';
import { collectErrors } from '../../lib/child-errors.js';
import { within } from '../../lib/clock.js';
import { messageOf, orUndefined } from '../../lib/errors.js';

/** Its value is the holder as JSON. The container lacks the cluster's label, so that nothing takes it for a leftover. */
export const lockLabel = 'pgraft.lock';

/** Seconds without a heartbeat after which the container ends. */
export const silenceLimit = 30;
/** Milliseconds. */
const deadlines = { heartbeat: 5_000, start: 30_000, end: 10_000 };

export const holderSchema = z.object({
  user: z.string(),
  host: z.string(),
  /** The operation. */
  what: z.string(),
  /** The process on `host` for which the lock is held. */
  owner: z.object({ pid: z.int(), started: z.string(), boot: z.string().optional() }),
});

export type Holder = z.infer<typeof holderSchema>;

export function holderHere(what: string, owner: Holder['owner']): Holder {
  return { user: userName(), host: hostname(), what, owner };
}

function userName(): string {
  // as in a container that runs under an id without a name
  return orUndefined(() => userInfo().username) ?? String(process.getuid?.() ?? '');
}

export function lockName(prefix: string): string {
  return `${prefix}-lock`;
}

export type Place = { readonly engine: Engine } & (
  | { readonly kind: 'free'; readonly image: string }
  /** `holder` is undefined if the container is not one of ours. */
  | { readonly kind: 'held'; readonly holder: Holder | undefined }
  /** It has no image of ours, so no server, and nobody can take the lock there. */
  | { readonly kind: 'empty' }
  | { readonly kind: 'failed'; readonly problem: string; readonly isUnreachable?: true }
);

/** What a machine has of the lock. Removes a container that was created and never started, which would stay forever. */
export async function examine(prefix: string, engine: Engine): Promise<Place> {
  try {
    const [[lock], image] = await Promise.all([
      engine.containers({ name: [`^/?${lockName(prefix)}$`] }, { holder: lockLabel }),
      findImage(prefix, engine),
    ]);
    const holder = orUndefined(() => holderSchema.parse(JSON.parse(lock?.labels.holder ?? '')));
    const isIdle = holder !== undefined && ['created', 'exited', 'dead'].includes(lock?.state ?? '');
    // without force: if its holder starts it in this moment, it stays
    const isGone = lock === undefined || (isIdle && (await engine.remove('container', [lock.id])).ok);
    if (!isGone) return { engine, kind: 'held', holder };
    return image === undefined ? { engine, kind: 'empty' } : { engine, kind: 'free', image };
  } catch (error) {
    if (error instanceof UnreachableError)
      return { engine, kind: 'failed', problem: error.message, isUnreachable: true };
    throw error;
  }
}

async function findImage(prefix: string, engine: Engine): Promise<string | undefined> {
  const [server] = await engine.containers({ label: [`${clusterLabel}=${prefix}`, nodeLabel] });
  return server?.image ?? preferredOrLatest(engine);
}

export interface Part {
  readonly kind: 'taken';
  /** Resolves when the container has ended, or the way to it. */
  readonly ended: Promise<void>;
  /** Returns once the container is gone, or its machine has had time for that. */
  release(): Promise<void>;
}

/** @returns `held` if another was faster */
export async function take(
  prefix: string,
  { engine, image }: { readonly engine: Engine; readonly image: string },
  holder: Holder,
): Promise<Part | Extract<Place, { kind: 'held' | 'failed' }>> {
  const args = [
    ...['run', '--rm', '--interactive', '--name', lockName(prefix), '--pull', 'never'],
    ...['--label', `${lockLabel}=${JSON.stringify(holder)}`, '--no-healthcheck', '--log-driver', 'none'],
    ...['--network', 'none', '--read-only', '--cap-drop', 'ALL', '--user', 'nobody', '--workdir', '/'],
    ...['--entrypoint', 'bash', image, '-c', `echo held; while read -r -t ${silenceLimit}; do :; done`],
  ];
  // detached: docker would pass Ctrl-C on, while the operation still finishes its step
  const child = engine.spawn(args, { detached: true });
  const errors = collectErrors(child);
  let failure: string | undefined;
  child.stdin.on('error', () => undefined);
  const heartbeat = setInterval(() => child.stdin.write('\n'), deadlines.heartbeat);
  const ended = new Promise<void>((resolve) => {
    const end = () => {
      clearInterval(heartbeat);
      resolve();
    };
    child.once('close', end).once('error', (error) => {
      failure = error.message;
      end();
    });
  });
  const release = async () => {
    clearInterval(heartbeat);
    child.stdin.end();
    await within(deadlines.end, engine.name, ended).catch(() => child.kill('SIGKILL'));
  };
  const started = new Promise<string>((resolve) => child.stdout.once('data', resolve));
  try {
    if ((await within(deadlines.start, 'docker run', Promise.race([started, ended]))) !== undefined)
      return { kind: 'taken', ended, release };
  } catch (error) {
    failure = messageOf(error);
    await release();
  }
  failure ??= errors();
  if (failure.includes('is already in use')) return { engine, kind: 'held', holder: undefined };
  return { engine, kind: 'failed', problem: `${engine.name} cannot start ${lockName(prefix)}: ${messageOf(failure)}` };
}
