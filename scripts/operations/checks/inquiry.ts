/** What one review finds out about a cluster for the rules of a deploy. Each thing is asked or tried at most once. */
import { hookTrialsVariable, type HookCluster } from '../../../cluster/hook-input.js';
import { openDocker } from '../../access/docker.js';
import type { Observation } from '../../access/observation.js';
import { once } from '../../lib/once.js';
import { checkMachines } from '../machines/preflight.js';
import {
  hasEditedSettings,
  observeForRules,
  surveyOf,
  trialName,
  type RulePart,
  type Survey,
} from './pending-deploy.js';

export class Inquiry {
  /** The review's one observation. @throws UnreachableError if no engine answers */
  readonly look: () => Promise<Observation<RulePart>>;
  #survey: Promise<Survey> | undefined;
  #passedTrial: string | undefined;

  /** @param image the declared one, if the plan tells */
  constructor(prefix: string, image: string | undefined) {
    this.look = once(async () => observeForRules(prefix, image, openDocker()));
  }

  /** Undefined unless PostgreSQL has started with the declared settings. */
  get passedTrial(): string | undefined {
    return this.#passedTrial;
  }

  /** Adds the machines and their images to the observation. @throws UserError when Docker does not answer */
  async survey(cluster: HookCluster): Promise<Survey> {
    return (this.#survey ??= this.#surveyNow(cluster));
  }

  /** Does before the plan is there what its review is sure to need, because Terraform takes longer than all of that. */
  async anticipate(cluster: HookCluster): Promise<void> {
    if (!hasEditedSettings(cluster)) {
      await this.look();
      return;
    }
    const { ofMachines, isBuilt, trial } = await this.survey(cluster);
    if (isBuilt && ofMachines.refusals.length === 0) await trial();
  }

  async #surveyNow(cluster: HookCluster): Promise<Survey> {
    const docker = openDocker();
    const [seen, ofMachines] = await Promise.all([this.look(), checkMachines(cluster, docker)]);
    const survey = await surveyOf({ cluster, docker, seen, ofMachines });
    const trial = async () => {
      const found = await survey.trial();
      if (found.refusals.length + found.unanswered.length === 0) this.#passedTrial = trialName(cluster);
      return found;
    };
    return { ...survey, trial };
  }
}

/** The variables for the Terraform that applies the reviewed plan. With them its hooks repeat no trial. Pure. */
export function hookVariablesAfter(inquiries: readonly Inquiry[]): Record<string, string> {
  return { [hookTrialsVariable]: inquiries.flatMap(({ passedTrial }) => passedTrial ?? []).join(' ') };
}
