/** What an operation gets. */
import type { Picker } from '../../support/lots.js';
import type { Application } from './application.js';
import type { Feature } from './features.js';
import type { Model, Operation } from './model.js';
import type { Team } from './team.js';

export interface Taking {
  readonly team: Team;
  readonly application: Application;
  readonly toggles: readonly Feature[];
  /** The team must have this in its code afterwards. */
  readonly next: Model;
  readonly pick: Picker;
}

export type Takes = Partial<Record<Operation, (taking: Taking) => Promise<void>>>;
