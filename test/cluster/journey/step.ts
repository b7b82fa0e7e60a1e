/** What a step of the journey is. */
import type { commands } from '../../../base/commands.mjs';
import type { Team } from './team.js';

export type CommandName = keyof typeof commands;

/**
 * What the team has between two steps. `east` serves with the last release in `released` and with this version in
 * `serving`. In `following`, `west` is its standby cluster, and in `moved` that has taken over.
 */
export type Stage = 'nothing' | 'released' | 'serving' | 'following' | 'moved';

export interface Step {
  readonly title: string;
  /** Those whose effect it checks. The step fails unless each has run without an error. */
  readonly commands: readonly CommandName[];
  /** It relies on nothing else of the earlier steps, so it can run alone. */
  readonly needs: Stage;
  /** @default - the stage that it needs */
  readonly leaves?: Stage;
  take(team: Team): Promise<void>;
}
