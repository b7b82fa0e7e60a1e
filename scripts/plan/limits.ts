/** What a review does not cover, beyond its own section "Not known". Pure. */
import { count, listSome } from './format.js';
import type { Review } from './review.js';

const unasked =
  'This review is from the code and the Terraform state alone, and has asked no machine. The deploy makes the full one.';

/** Safe promises that the deploy succeeds, and No change that it has no work. The state alone shows neither. */
export function fromStateAlone(review: Review): Review {
  if (review.level !== 'none') {
    const level = review.level === 'dangerous' ? 'dangerous' : 'careful';
    const outcome = review.outcome === 'succeeds' ? 'unknown' : review.outcome;
    return { ...review, level, outcome, cares: [...review.cares, unasked] };
  }
  return {
    ...review,
    outcome: 'unknown',
    verdict:
      'the code changes nothing of this cluster. A deploy still recreates what has been lost since the last one.',
    remarks: [...review.remarks, unasked],
  };
}

/** @param others the addresses of the stack's changes that belong to no cluster */
export function besideOthers(review: Review, others: readonly string[]): Review {
  if (others.length === 0) return review;
  const remark = `The plan also changes ${count(others.length, 'other resource')} of the stack, which this review does not judge: ${listSome(others)}.`;
  return { ...review, remarks: [...review.remarks, remark] };
}
