/** Chooses the steps of a walk, as a function of the seed, the aim and the pairs that were tried before. Pure. */
import { picker, type Picker } from '../../support/lots.js';
import { featureNames, features, type Feature } from './features.js';
import {
  after,
  isPossible,
  nothing,
  operationNames,
  operations,
  toggled,
  traitNames,
  traitsOf,
  type Folder,
  type Model,
  type Operation,
  type Step,
  type Trait,
} from './model.js';

type Choice = Omit<Step, 'folder'>;

/** A trait with an operation, as `tls promote`, or a feature that an edit has turned on or off, as `tls off`. */
type Pair = string;

const pairsOf = (traits: readonly Trait[], operation: Operation) => traits.map((trait) => `${trait} ${operation}`);

export const allPairs: readonly Pair[] = [
  ...featureNames.flatMap((feature) => [`${feature} on`, `${feature} off`]),
  ...operationNames.flatMap((operation) => {
    const { without = [] } = operations[operation];
    const traits = operation === 'first-deploy' ? featureNames : traitNames.filter((one) => !without.includes(one));
    return pairsOf(traits, operation);
  }),
];

/** Of the edits that are drawn for a step, the best is taken. */
const draws = 12;
const mostToggles = 4;
/** What a pair of the aim counts for, and a toggle: there are few of those, and they decide what later steps meet. */
const [aimed, ofToggle] = [100, 4];

export class Dealer {
  /** By this walk. */
  readonly tried = new Set<Pair>();
  #model = nothing;
  #taken = 0;

  /** @param earlier the pairs of other walks @param aim traits and operations whose pairs come first */
  constructor(
    private readonly seed: number,
    private readonly earlier: ReadonlySet<Pair> = new Set(),
    private readonly aim: readonly string[] = [],
  ) {
    const unknown = aim.find((word) => ![...traitNames, ...operationNames].some((name) => name === word));
    if (unknown !== undefined)
      throw new Error(`the aim has "${unknown}"; choose from ${[...traitNames, ...operationNames].join(', ')}`);
  }

  /** Every third step is an edit, unless another is nearer to the aim. */
  next(): Step {
    const pick = picker(`${this.seed} step ${this.#taken}`);
    const isDue = (operation: Operation) => (operations[operation].edit !== undefined) === (this.#taken % 3 === 0);
    const considered = operationNames.filter((operation) => this.aim.length > 0 || isDue(operation));
    const prospect = this.#prospect(this.#model);
    const rated = this.#choices(considered, pick).map((choice) => {
      const worth = this.#worth(choice, prospect);
      const chance = pick([0, 1, 2, 3, 4, 5, 6, 7]) / 2;
      return { choice, worth: isDue(choice.operation) || worth >= aimed ? worth + chance : -Infinity };
    });
    const { choice } = rated.reduce((best, one) => (one.worth > best.worth ? one : best));
    return { ...choice, folder: this.#folder(pick) };
  }

  /** Call it for each step that was taken. */
  note(step: Step): void {
    for (const pair of this.#pairs(step)) this.tried.add(pair);
    this.#model = after(this.#model, step);
    this.#taken += 1;
  }

  #choices(considered: readonly Operation[], pick: Picker): Choice[] {
    const isFirst = this.#taken === 0;
    const wanted = featureNames.filter((feature) => this.aim.includes(feature));
    const aimsAtEdit = operationNames.some((name) => this.aim.includes(name) && operations[name].edit !== undefined);
    const isNeeded = (one: Feature) => wanted.some((feature) => [feature, features[feature].needs].includes(one));
    const some = (): Feature[] => {
      if (isFirst && this.aim.length > 0) return aimsAtEdit ? [] : featureNames.filter(isNeeded);
      if (isFirst) return featureNames.filter(() => pick([true, false]));
      const one = () => pick(wanted.length > 0 && pick([true, false]) ? wanted : featureNames);
      const drawn = Array.from({ length: mostToggles }, one).slice(pick([0, 0, 1, 2, 3]));
      return featureNames.filter((feature) => drawn.includes(feature));
    };
    const choices = considered
      .filter((operation) => (operation === 'first-deploy') === isFirst)
      .flatMap((operation): Choice[] =>
        operations[operation].edit === undefined
          ? [{ operation, toggles: [] }]
          : Array.from({ length: draws }, () => ({ operation, toggles: some() })),
      )
      .filter((choice) => isPossible(this.#model, choice));
    return choices.length > 0 ? choices : this.#choices(considered, pick);
  }

  #pairs(choice: Choice): Pair[] {
    const { operation, toggles } = choice;
    const edited = toggled(this.#model, toggles);
    const isTurned = operations[operation].edit === 'kept' && operation !== 'first-deploy';
    return [
      ...pairsOf([...new Set([...traitsOf(this.#model), ...edited.on])], operation),
      ...(isTurned ? toggles : []).map((feature) => `${feature} ${edited.on.includes(feature) ? 'on' : 'off'}`),
    ];
  }

  /** Its own new pairs, and a share of those that it brings within reach. @param prospect before it */
  #worth(choice: Choice, prospect: number): number {
    const own = this.#pairs(choice).reduce((sum, pair) => sum + this.#weight(pair), 0);
    const next = after(this.#model, choice);
    return next === this.#model ? own : own + (this.#prospect(next) - prospect) / 10;
  }

  #prospect(model: Model): number {
    return operationNames
      .filter((operation) => operation !== 'first-deploy' && isPossible(model, { operation, toggles: [] }))
      .flatMap((operation) => pairsOf(traitsOf(model), operation))
      .reduce((sum, pair) => sum + this.#weight(pair), 0);
  }

  #weight(pair: Pair): number {
    if (this.tried.has(pair)) return 0;
    if (this.aim.length > 0 && pair.split(' ').every((word) => this.aim.includes(word))) return aimed;
    if (this.earlier.has(pair)) return 0.1;
    return pair.endsWith(' on') || pair.endsWith(' off') ? ofToggle : 1;
  }

  /** No folder is older than the first deploy. */
  #folder(pick: Picker): Folder {
    const ages = Array.from({ length: this.#taken }, (_, age) => age);
    return ages.length === 0 ? 'missing' : pick([0, 'missing', pick(ages), pick(ages)]);
  }
}
