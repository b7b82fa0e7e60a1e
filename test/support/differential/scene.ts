/** A session is a row of scenes. They are drawn while they run on the direct connection, so they can react to its answers. */
import type { Dice } from './dice.js';
import type { Fixture } from './fixture.js';
import { bind, close, describePortal, execute, parse, query, sync, type Request } from './requests.js';
import type { Transcript } from './transcript.js';

/** What a client sends before it waits for the answers, or for the server's request for the data of a COPY. */
export interface Step {
  readonly requests: readonly Request[];
  /** The client waits for the error of a COPY that it has not ended. */
  readonly awaitsFailure?: boolean;
}

export interface Stage {
  readonly dice: Dice;
  readonly fixture: Fixture;
  /** The session's number. */
  readonly session: number;
  /** Whether the session may change its settings. */
  readonly hasState: boolean;
  /** What the direct connection has answered so far. */
  readonly transcript: Transcript;
}

/** A scene leaves no batch without its Sync, and no COPY without its end. It may leave a transaction open. */
export type Scene = (stage: Stage) => Generator<Step, void, void>;

export const step = (...requests: Request[]): Step => ({ requests });

/** Runs one command in one of the ways that drivers have. */
export function command({ dice }: Stage, sql: string): Step {
  return dice.pick([
    () => step(query(sql)),
    () => step(query(sql)),
    () => step(parse('', sql), bind(''), describePortal(), execute(), sync),
    () => step(close('command'), parse('command', sql), bind('command'), execute(), sync),
  ])();
}
