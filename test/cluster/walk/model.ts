/** What a team has, what it can do next, and what it has then. Pure. */
import { otherSite, type SiteName } from '../sites/two-sites.js';
import { featureNames, features, isValid, type Feature } from './features.js';

export interface Model {
  readonly serving: SiteName;
  /** Of the site that serves. */
  readonly on: readonly Feature[];
  /** The features that are the standby cluster's own. @default - there is no such cluster */
  readonly standby?: readonly Feature[] | undefined;
  /** The site that serves was a standby cluster, and its code still says so. */
  readonly isPromoted: boolean;
}

export const traitNames = [...featureNames, 'standby', 'promoted'] as const;

/** What an operation may meet. */
export type Trait = (typeof traitNames)[number];

export type Secret = 'app' | 'postgres' | 'web' | 'billing' | 'CA';

interface Described {
  readonly needs?: readonly Trait[];
  readonly without?: readonly Trait[];
  /** It takes features to turn on or off. Those of an edit that is `undone` are as before afterwards. */
  readonly edit?: 'kept' | 'undone';
  readonly rotates?: Secret;
  /** @default - nothing but the edit changes */
  readonly leaves?: (model: Model) => Model;
}

const isOwn = (feature: Feature) => features[feature].isOwn === true;

const moved = ({ serving, on, standby = [] }: Model): Model => ({
  serving: otherSite(serving),
  on: inOrder([...standby, ...on.filter((feature) => !isOwn(feature))]),
  standby: on.filter(isOwn),
  isPromoted: true,
});

const table = {
  'first-deploy': { edit: 'kept' },
  deploy: { edit: 'kept' },
  'pull-request': { edit: 'kept' },
  cdktf: { edit: 'kept' },
  'cancel-deploy': { edit: 'kept' },
  'kill-deploy': { edit: 'kept' },
  'kill-and-revert': { edit: 'undone' },
  typo: {},
  'drop-database': { needs: ['crm'], leaves: (model) => toggled(model, model.on.includes('protect') ? [] : ['crm']) },
  look: {},
  'update-postgres': {},
  'by-hand': {},
  switchover: { needs: ['three'] },
  drill: { needs: ['three'] },
  maintain: { needs: ['three'] },
  reinit: { needs: ['three'] },
  verify: {},
  backup: {},
  'new-archive': {},
  'new-s3-keys': {},
  'restore-database': {},
  'restore-copy': {},
  'rotate-key': {},
  'rotate-app': { rotates: 'app' },
  'rotate-postgres': { rotates: 'postgres' },
  'rotate-web': { rotates: 'web' },
  'rotate-billing': { rotates: 'billing' },
  'rotate-tls': { needs: ['tls'] },
  'rotate-ca': { needs: ['tls'], rotates: 'CA' },
  'kill-primary': {},
  'kill-all': {},
  'lose-disk': { needs: ['three'] },
  'lose-server': { needs: ['three'] },
  'lose-majority': { needs: ['three'] },
  'lose-state': {},
  'lose-site': { leaves: (model) => ({ ...model, isPromoted: false }) },
  'lose-all': { leaves: (model) => ({ ...model, standby: undefined, isPromoted: false }) },
  'second-site': { without: ['standby'], leaves: (model) => ({ ...model, standby: [] }) },
  'standby-routine': { needs: ['standby'] },
  promote: { needs: ['standby'], leaves: moved },
  fence: { needs: ['standby'], without: ['protect'], leaves: moved },
  'destroy-standby': {
    needs: ['standby'],
    without: ['protect'],
    leaves: (model) => ({ ...model, standby: undefined }),
  },
} as const satisfies Record<string, Described>;

export type Operation = keyof typeof table;

export const operations: Readonly<Record<Operation, Described>> = table;
export const operationNames = Object.keys(table) as readonly Operation[];

/** The .pgraft/ that a step finds. A number is its age in steps: 0 is the one that the last step has left. */
export type Folder = number | 'missing';

export interface Step {
  readonly operation: Operation;
  readonly toggles: readonly Feature[];
  readonly folder: Folder;
}

export const nothing: Model = { serving: 'east', on: [], isPromoted: false };

export function traitsOf({ on, standby, isPromoted }: Model): Trait[] {
  return [...on, ...(standby === undefined ? [] : ['standby' as const]), ...(isPromoted ? ['promoted' as const] : [])];
}

/** The serving one first. */
export function sitesOf({ serving, standby }: Model): SiteName[] {
  return standby === undefined ? [serving] : [serving, otherSite(serving)];
}

export function featuresAt(site: SiteName, model: Model): readonly Feature[] {
  return site === model.serving ? model.on : moved(model).on;
}

export function toggled(model: Model, toggles: readonly Feature[]): Model {
  return { ...model, on: featureNames.filter((feature) => model.on.includes(feature) !== toggles.includes(feature)) };
}

export function after(model: Model, { operation, toggles }: Omit<Step, 'folder'>): Model {
  const { edit, leaves } = operations[operation];
  return edit === 'kept' ? toggled(model, toggles) : (leaves?.(model) ?? model);
}

export function isPossible(model: Model, { operation, toggles }: Omit<Step, 'folder'>): boolean {
  const { needs = [], without = [], edit } = operations[operation];
  const traits = traitsOf(model);
  if (!needs.every((trait) => traits.includes(trait)) || without.some((trait) => traits.includes(trait))) return false;
  if (edit === undefined) return toggles.length === 0;
  const { on } = toggled(model, toggles);
  if (operation === 'first-deploy') return isValid(on);
  // a deploy refuses to raise one limit and lower another
  const isMixed =
    toggles.includes('limit') && toggles.includes('consumers') && on.includes('limit') !== on.includes('consumers');
  const isTooLarge = on.includes('three') && model.standby?.includes('three') === true;
  // the volume of a server that has left does not come back with the code
  const isFinal = edit === 'undone' && toggles.some((feature) => feature === 'three' || feature === 'report');
  return toggles.length > 0 && isValid(on) && !isMixed && !isTooLarge && !isFinal;
}

/** Such as `deploy,+tls,-crm@2`. @param model before the step */
export function stepText({ operation, toggles, folder }: Step, model: Model): string {
  const signed = toggles.map((feature) => `${model.on.includes(feature) ? '-' : '+'}${feature}`);
  return `${[operation, ...signed].join(',')}@${folder}`;
}

/** Reads the texts of steps, with spaces between them. @throws Error for a step that cannot be taken there */
export function parseSteps(text: string): Step[] {
  let model = nothing;
  return text
    .trim()
    .split(/\s+/)
    .map((word, before) => {
      const [names = '', age = '0'] = word.split('@');
      const [name, ...signed] = names.split(',');
      const operation = operationNames.find((one) => one === name);
      const toggles = signed.flatMap((one) => featureNames.filter((feature) => feature === one.slice(1)));
      const folder = age === 'missing' ? age : Number(age);
      const refusal = (why: string) => new Error(`step ${before + 1} is "${word}", but ${why}`);
      if (operation === undefined) throw refusal(`the operations are ${operationNames.join(', ')}`);
      if (toggles.length < signed.length) throw refusal(`the features are ${featureNames.join(', ')}`);
      if ((operation === 'first-deploy') !== (before === 0)) throw refusal('first-deploy comes first, and only there');
      if (folder !== 'missing' && !(folder < before)) throw refusal('there is no such folder; write @missing');
      const step: Step = { operation, toggles, folder };
      if (!isPossible(model, step) || !stepText(step, model).startsWith(names))
        throw refusal(`that is not possible with ${traitsOf(model).join(', ') || 'no feature'}`);
      model = after(model, step);
      return step;
    });
}

function inOrder(some: readonly Feature[]): Feature[] {
  return featureNames.filter((feature) => some.includes(feature));
}
