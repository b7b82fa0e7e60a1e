/** What the review says of the links between the servers. Pure. */
import { networkProblems, networkRemarks, uncheckedLinks } from '../status/network.js';
import { doubt, type Finding, type ReviewInput } from './situation.js';

/** No hook waits for the standbys to reach each other, but a roll moves leadership to one of them. */
export function networkWarnings({ situation }: ReviewInput): Finding[] {
  if (situation.kind !== 'live') return [];
  return networkProblems(situation.view).map((problem) =>
    doubt(
      `Failover is not safe: ${problem}. Until that is fixed, writes can stop when leadership moves, and the cluster is not healthy.`,
    ),
  );
}

/** Only with `hosts` does the review say which machines may fail, so only there does it say what that assumes. */
export function linkRemarks({ situation, machines }: ReviewInput): string[] {
  if (situation.kind !== 'live') return [];
  const unchecked = machines === undefined ? undefined : uncheckedLinks(situation.view);
  return [
    ...networkRemarks(situation.view).map((remark) => `A link is broken: ${remark}.`),
    ...(unchecked === undefined ? [] : [`Failover might not be safe, since ${unchecked}.`]),
  ];
}
