/** What a team does to its cluster, and from which checkouts: a function of the seed alone. Pure. */
import type { Depth } from '../../support/depth.js';
import { picker, type Picker } from '../../support/lots.js';

/** How often each is among the 40 steps of the full depth. */
export const deck = {
  setting: 3,
  restart: 1,
  role: 2,
  recipient: 2,
  drop: 1,
  'no-edit': 2,
  'rotate-app': 5,
  'rotate-postgres': 5,
  'rotate-role': 5,
  'rotate-key': 4,
  'new-archive': 4,
  recovery: 2,
  'deploy-then-recovery': 2,
  grow: 1,
  shrink: 1,
} as const;

export type Kind = keyof typeof deck;

/** The .pgraft/ that a step finds. A number is its age in steps: 0 is the one that the last step has left. */
export type Folder = number | 'missing';

export interface Step {
  readonly kind: Kind;
  readonly folder: Folder;
}

/** Three servers take more time than one. */
const stepsOnThree = 6;

export function dealSteps(seed: number, depth: Depth): Step[] {
  const pick = picker(`${seed} steps`);
  const kinds = depth === 'full' ? allKinds(pick) : fewKinds(pick);
  const sorts = depth === 'full' ? ['current', 'missing', 'old', 'old'] : ['missing', 'old', 'old'];
  const dealt = kinds.flatMap(() => shuffled(sorts, pick));
  return kinds.map((kind, before) => {
    if (dealt[before] === 'current') return { kind, folder: 0 };
    // no folder is older than the first deploy
    if (dealt[before] === 'missing' || before === 0) return { kind, folder: 'missing' };
    return { kind, folder: 1 + pick(below(before)) };
  });
}

export function stepText({ kind, folder }: Step): string {
  if (folder === 'missing') return `${kind}, without a folder`;
  return folder === 0 ? `${kind}, in the current folder` : `${kind}, in a folder that is old by ${folder}`;
}

function allKinds(pick: Picker): Kind[] {
  const others = (Object.keys(deck) as Kind[]).filter((kind) => kind !== 'grow' && kind !== 'shrink');
  const kinds = shuffled(
    others.flatMap((kind) => below(deck[kind]).map((): Kind => kind)),
    pick,
  );
  const at = pick(below(kinds.length - stepsOnThree));
  return kinds.toSpliced(at + stepsOnThree, 0, 'shrink').toSpliced(at, 0, 'grow');
}

/** One server, and two deploys. */
function fewKinds(pick: Picker): Kind[] {
  const rotations = shuffled<Kind>(['rotate-app', 'rotate-postgres', 'rotate-role', 'rotate-key'], pick).slice(0, 2);
  return shuffled<Kind>([pick<Kind>(['setting', 'role']), ...rotations, 'new-archive', 'recovery'], pick);
}

function shuffled<T>(values: readonly T[], pick: Picker): T[] {
  const left = [...values];
  return values.flatMap(() => left.splice(pick(below(left.length)), 1));
}

function below(limit: number): number[] {
  return Array.from({ length: limit }, (_, index) => index);
}
