/** Holds the reviews of one edit against what its deploy did. Pure. */
import { isDeepStrictEqual } from 'node:util';
import type { Review } from '../../../scripts/plan/review.js';
import { untruths, type ContainerEvent } from '../../support/plan-truth.js';
import { catalogUntruths, emptyCatalog } from './catalog.js';
import { weakens, type Design } from './edits.js';
import type { Seen } from './observe.js';

/** One cluster during one deploy. */
export interface Course {
  readonly prefix: string;
  readonly before: Seen;
  readonly after: Seen;
  readonly events: readonly ContainerEvent[];
}

export interface Trial {
  /** As last deployed with success, and as edited. */
  readonly from: Design;
  readonly to: Design;
  /** The deploy before this one has failed, so even the same code has something to do. */
  readonly isUnsettled: boolean;
  readonly mustBeRefused: boolean;
  /** Undefined if Terraform made no plan. */
  readonly reviews: readonly Review[] | undefined;
  readonly reviewStatus: number;
  readonly succeeded: boolean;
  readonly courses: readonly Course[];
}

/** None: the review was right. */
export function mismatches(trial: Trial): string[] {
  const { reviews, reviewStatus, succeeded, mustBeRefused, courses } = trial;
  const worst = Math.max(
    ...(reviews ?? []).map(({ level }) => ({ none: 0, safe: 2, careful: 2, dangerous: 3 })[level]),
  );
  const outcomes = (reviews ?? []).map(({ outcome }) => outcome);
  const saysFailure = reviews === undefined || outcomes.some((one) => one === 'refused' || one === 'fails');
  return [
    ...when(reviewStatus !== (reviews === undefined ? 1 : worst), `the review ended with status ${reviewStatus}`),
    ...when(saysFailure && succeeded, 'the review foresaw a failure, and the deploy succeeded'),
    ...when(
      !saysFailure && !outcomes.includes('unknown') && !succeeded,
      'the review foresaw success, and the deploy failed',
    ),
    ...when(mustBeRefused && (succeeded || !courses.every(isUntouched)), 'the deploy was not refused in time'),
    ...courses.flatMap((course) => ofCluster(trial, course).map((text) => `${course.prefix}: ${text}`)),
  ];
}

function ofCluster(trial: Trial, course: Course): string[] {
  const { from, to, reviews, succeeded } = trial;
  const { prefix, before, after } = course;
  const review = reviews?.find(({ cluster }) => cluster === prefix);
  const isDeployed = prefix === from.props.prefix;
  const hadData = before.volumes.size > 0;
  const stays = prefix === to.props.prefix && to.removal === undefined;
  const kept = [...before.volumes].filter(([name, madeAt]) => after.volumes.get(name) === madeAt).length;
  const leaving = stays ? Math.max(0, before.volumes.size - to.props.nodes) : 0;
  const safety = [
    ...when(
      isDeployed && from.props.protectData === true && kept < before.volumes.size - leaving,
      'A PROTECTED CLUSTER LOST DATA',
    ),
    ...when(isDeployed && hadData && after.primary !== undefined && !after.hasRows, 'THE ROWS ARE GONE'),
    ...when(
      isDeployed &&
        lostDatabases(course).some((name) => isProtected(from, to) || !to.props.dropDatabases?.includes(name)),
      'A DATABASE IS GONE THAT WAS PROTECTED, OR NOT NAMED',
    ),
    ...when(
      stays && (succeeded || before.primary !== undefined) && after.primary === undefined,
      'no server is the primary',
    ),
  ];
  if (review === undefined) return [...safety, ...when(!isUntouched(course), 'it was changed without a review')];
  const { level, outcome } = review;
  const isSame = isDeepStrictEqual(settingsOf(from), settingsOf(to)) && from.stack === to.stack && stays;
  const isHarmless = level === 'safe' || level === 'none';
  // a failure of one cluster does not stop Terraform's work on another
  const isDone = outcome === 'unknown' ? succeeded : outcome !== 'refused' && (outcome !== 'fails' || !stays);
  // a cluster that comes back has its members in its volumes
  const voters = before.containers.size === 0 ? before.volumes.size : before.voters;
  const had = hadData ? before.catalog : emptyCatalog;
  return [
    ...safety,
    ...when(hadData && kept === 0 && level !== 'dangerous', `its data was deleted, and the review was ${level}`),
    ...when(isHarmless && outcome !== 'succeeds', `${level}, with the outcome ${outcome}`),
    ...when(isHarmless && isDeployed && hadData && weakens(from, to), `${level}, although it weakens the cluster`),
    ...when(isSame && before.hasRows && !trial.isUnsettled && level !== 'none', `${level}, although nothing changes`),
    ...when(
      isSame && before.hasRows && review.backups !== null,
      `it claims a change of backups: ${review.backups ?? ''}`,
    ),
    ...when(outcome === 'unknown' && !mayBeUnknown(trial, course), `it did not check: ${review.unknown.join(' ')}`),
    ...(had && after.catalog && stays ? catalogUntruths(review, had, after.catalog, succeeded) : []),
    ...(isDone
      ? untruths(review, { ...course, before: { ...before, voters }, gap: undefined })
      : when(!isUntouched(course), 'it was changed all the same')),
  ];
}

/** Only an image that is not built cannot be checked, and what takes a server: volumes, and the settings of a role. */
function mayBeUnknown({ from: { props: from }, to: { props: to } }: Trial, { before }: Course): boolean {
  const comesBack = before.containers.size === 0 && before.volumes.size > 0;
  const isUntried = before.containers.size === 0 && to.roles?.analyst.settings !== undefined;
  return comesBack || isUntried || from.packages?.length !== to.packages?.length || (!from.pooler && !!to.pooler);
}

function lostDatabases({ before, after }: Course): readonly string[] {
  return before.catalog?.databases.filter((name) => after.catalog?.databases.includes(name) === false) ?? [];
}

function isProtected(...designs: readonly Design[]): boolean {
  return designs.some(({ props }) => props.protectData === true);
}

function settingsOf({ props }: Design): unknown {
  return JSON.parse(JSON.stringify({ ...props, shrinkBelowMajority: undefined }));
}

function isUntouched({ before, after }: Course): boolean {
  return isDeepStrictEqual([before.containers, before.volumes], [after.containers, after.volumes]);
}

function when(holds: boolean, text: string): string[] {
  return holds ? [text] : [];
}
