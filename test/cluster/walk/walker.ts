/** Takes one step after the other, and checks each. */
import { picker } from '../../support/lots.js';
import { Application } from './application.js';
import { archiveOf, awaitArchived } from './archive.js';
import { expectAllWell } from './checks.js';
import { commands } from './commands.js';
import { edits } from './edits.js';
import { Logins, type Changes } from './logins.js';
import { losses } from './losses.js';
import { after, operations, type Secret, type Step } from './model.js';
import { followNewArchive, sites } from './sites.js';
import type { Takes } from './take.js';
import type { Team } from './team.js';

const takes: Required<Takes> = { ...edits, ...commands, ...losses, ...sites };

export class Walker {
  readonly #application: Application;
  readonly #logins: Logins;

  constructor(private readonly team: Team) {
    this.#application = new Application(team);
    this.#logins = new Logins(team);
  }

  /** @param text of the step. It decides the choices within the step, so that a replay makes the same */
  async take(step: Step, text: string): Promise<void> {
    const { team } = this;
    const { operation, toggles, folder } = step;
    const [before, archive] = [team.model, archiveOf(team)];
    const next = after(before, step);
    const changes = changesOf(step);
    team.transcript = [];
    team.checkOut(folder);
    await takes[operation]({ team, application: this.#application, toggles, next, pick: picker(text) });
    team.declare(next);
    if (before.standby !== undefined && next.standby !== undefined && next.serving === before.serving) {
      if (archiveOf(team) !== archive) await followNewArchive(team);
      else await followSecrets(team, changes);
    }
    // the cluster would fail back in the middle of a later step
    const isElsewhere = async () => !(await team.primary()).endsWith('-replica1');
    if (operations[operation].edit === undefined && next.on.includes('preferred') && (await isElsewhere()))
      await team.must('start');
    team.keepFolder();
    // a folder that is not current has missed this step
    team.checkOut(folder);
    await expectAllWell(team, this.#application, this.#logins, changes);
  }

  acknowledgedWrites(): number {
    return this.#application.acknowledged().length;
  }

  async end(): Promise<void> {
    await this.#application.end();
  }
}

/** No status names this case, so it is taken from the guide. A rotation has archived its change, and a deploy has not. */
async function followSecrets(team: Team, { must, may }: Changes): Promise<void> {
  if (may.length > 0) await awaitArchived(team);
  if (must.length + may.length > 0) await team.must('follow', { site: team.standbySite, env: team.keys });
}

function changesOf({ operation, toggles }: Step): Changes {
  const { rotates } = operations[operation];
  const may: Secret[] = [];
  if (toggles.includes('tls')) may.push('CA');
  if (toggles.includes('certificate')) may.push('billing');
  return { must: rotates === undefined ? [] : [rotates], may };
}
