/** Prints the status page, once or continuously. */
import { setTimeout } from 'node:timers/promises';
import { commandName } from '../../base/commands.mjs';
import type { Hosts } from '../../cluster/hosts.js';
import { messageOf, UserError } from '../lib/errors.js';
import { creatingCommand } from '../lib/own-stack.js';
import { terminalLine } from '../lib/terminal-text.js';
import { problemsOf } from './health.js';
import { withLive, type Live } from '../access/open.js';
import { paintFor } from './format.js';
import { readImageAges } from './image-ages.js';
import { readStatus } from './read-status.js';
import { openScreen } from './screen.js';
import { shortStatus } from './short-status.js';
import { statusJson, statusPage } from './status-page.js';
import type { ClusterView } from '../access/view.js';

export interface Shown {
  readonly prefix: string;
  readonly hosts?: Hosts | undefined;
  readonly dockerProvider: NonNullable<ClusterView['provider']>;
}

interface Form {
  /** @default false */
  readonly json?: boolean;
  /** Only the verdict, the problems and a row for each server. @default false */
  readonly short?: boolean;
}

/** Milliseconds: the refresh interval of --watch. */
const refreshEvery = 1_000;

/** Prints the status. @returns the exit status: 0 healthy, 1 not healthy, 2 no cluster */
export async function printStatus(shown: Shown, { json = false, short = false }: Form = {}): Promise<number> {
  return withLive(shown, async (live) => {
    const view = await readWithImages(live);
    if (view === undefined) {
      console.error(noClusterMessage(shown));
      return 2;
    }
    const page = short ? shortStatus : statusPage;
    console.log(json ? statusJson(view) : page(view, paintFor(process.stdout)));
    return problemsOf(view).length === 0 ? 0 : 1;
  });
}

/**
 * Refreshes the status until interrupted.
 *
 * @returns 0, since an interrupt is the normal way to exit
 * @throws UserError without a terminal
 */
export async function watchStatus(shown: Shown, { short = false }: Pick<Form, 'short'> = {}): Promise<number> {
  if (!process.stdout.isTTY) {
    throw new UserError(
      `--watch needs a terminal; in a script call ${commandName('status')} again and again, or ${commandName('status', '--json')} for output that a program can read`,
    );
  }
  const paint = paintFor(process.stdout);
  const screen = openScreen(process.stdout);
  try {
    screen.draw(`reading cluster ${shown.prefix} ...`);
    while (!screen.closed) {
      const pause = setTimeout(refreshEvery);
      const page = await Promise.race([frame(), screen.ended]);
      if (page === undefined) break;
      screen.draw(page);
      await Promise.race([pause, screen.ended]);
    }
  } finally {
    screen.close();
  }
  return 0;

  /** The verdict comes first, so it is visible even in a short window. */
  function watchPage(view: ClusterView): string {
    if (short) return `${header()}\n\n${shortStatus(view, paint)}`;
    const problems = problemsOf(view).length;
    const word = problems === 0 ? paint.good('healthy') : paint.bad(`not healthy (${problems})`);
    return `${header()}  ${word}\n\n${statusPage(view, paint)}`;
  }

  /** Reconnects for each frame, because the cluster may have been recreated with another password. */
  async function frame(): Promise<string> {
    try {
      const view = await withLive(shown, readWithImages);
      return view === undefined ? `${header()}\n\n${noClusterMessage(shown)}` : watchPage(view);
    } catch (error) {
      return `${header()}\n\n${paint.bad(terminalLine(messageOf(error)))}`;
    }
  }
}

async function readWithImages(live: Live): Promise<ClusterView | undefined> {
  const [view, images] = await Promise.all([readStatus(live), readImageAges(live.prefix, live.docker.engines)]);
  return view && { ...view, images };
}

function header(): string {
  return `${new Date().toISOString().slice(11, 19)} UTC`;
}

export function noClusterMessage({ prefix, hosts }: Pick<Shown, 'prefix' | 'hosts'>): string {
  const where = hosts === undefined ? 'this Docker engine' : 'the machines of hosts';
  return `there is no cluster ${prefix} on ${where}; ${creatingCommand(prefix)} makes one`;
}
