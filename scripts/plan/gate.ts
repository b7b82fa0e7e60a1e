/** Decides from the reviews whether the command `deploy` goes on. Pure. */
import { list } from './format.js';
import { exitStatusOf, type Review } from './review.js';

export interface Stop {
  readonly message: string;
  readonly status: number;
}

/** Undefined if it does. */
export function whyStop(
  reviews: readonly Pick<Review, 'cluster' | 'level' | 'outcome'>[],
  allowDangerous: boolean,
): Stop | undefined {
  const dangerous = reviews.filter(({ level }) => level === 'dangerous').map(({ cluster }) => cluster);
  const refused = reviews.filter(({ outcome }) => outcome === 'refused').map(({ cluster }) => cluster);
  const isBarred = dangerous.length > 0 && !allowDangerous;
  const status = isBarred ? exitStatusOf('dangerous') : 1;
  // Terraform would apply the rest of the plan around the hook that refuses
  if (refused.length > 0)
    return {
      status,
      message: `nothing was deployed: the checks of cluster ${list(refused)} would refuse this deploy; see the review above`,
    };
  if (!isBarred) return undefined;
  return {
    status,
    message: `nothing was deployed: the plan is Dangerous for cluster ${list(dangerous)}. Undo the change, or add --allow-dangerous`,
  };
}
