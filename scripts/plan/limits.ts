/** What a review does not cover, beyond its own section "Not known". Pure. */
import type { Edits } from './edits.js';
import { count, list, listSome } from './format.js';
import type { Review } from './review.js';

/**
 * Safe promises that the deploy succeeds, and No change that it has no work. The state alone shows neither. So a
 * harmless edit has the level `careful`, and no cares.
 */
export function fromStateAlone(review: Review, { unrecorded, lacking }: Edits): Review {
  const isIdle = review.level === 'none';
  const gap = `The state lacks the deployed ${list(lacking)}, as after an unfinished deploy or an earlier release. This review may miss what the edit weakens there.`;
  const open = `Whether the edit changes ${list(unrecorded.map(({ setting }) => setting))}: no state has their values.`;
  return {
    ...review,
    stateOnly: true,
    level: review.level === 'safe' ? 'careful' : review.level,
    outcome: review.outcome === 'succeeds' ? 'unknown' : review.outcome,
    verdict: isIdle
      ? 'the code changes nothing of this cluster. A deploy still recreates what has been lost since the last one.'
      : review.verdict,
    edits: [...review.edits, ...unrecorded.filter(({ to }) => to !== undefined)],
    cares: [...review.cares, ...(isIdle || lacking.length === 0 ? [] : [gap])],
    unknown: [...review.unknown, ...(unrecorded.length === 0 ? [] : [open])],
  };
}

/** @param others the addresses of the stack's changes that belong to no cluster */
export function besideOthers(review: Review, others: readonly string[]): Review {
  if (others.length === 0) return review;
  const remark = `The plan also changes ${count(others.length, 'other resource')} of the stack, which this review does not judge: ${listSome(others)}.`;
  return { ...review, remarks: [...review.remarks, remark] };
}
