/**
 * What the review says of unlogged tables and sequences. Only the primary has their contents, and every server starts in
 * recovery, which resets them. So a clean restart of the primary loses them as a switchover does. Pure.
 */
import type { UnloggedRelation } from '../access/unlogged-relations.js';
import { isTouched } from './changes.js';
import { count, list, listSome } from './format.js';
import { formerPrimaries, isPaused } from './preferred-primary.js';
import { withoutCredentials } from './redact.js';
import { finding, isMajorityGone, type Facts, type Finding, type ReviewInput } from './situation.js';
import { passiveRole } from './standby.js';
import { upgradeOf } from './upgrade.js';

export interface UnloggedLoss {
  /** Otherwise it depends on who leads, or on who is healthy at the end. */
  readonly isCertain: boolean;
  readonly relations: readonly UnloggedRelation[];
  /** Why there may be others. @default - all are known */
  readonly doubt?: string;
}

/** Whether the deploy restarts the primary, or makes another server the primary. */
export function stopsPrimary(input: ReviewInput, facts: Facts): 'yes' | 'perhaps' | 'no' {
  const { changes, preferred = [] } = input;
  const { first, primary, voters } = facts;
  if (first || !changes.any || changes.declared.length === 0 || passiveRole(input, facts) !== undefined) return 'no';
  const leaders = primary === undefined ? voters : [primary.id];
  const stopped = leaders.filter((id) => changes.nodes.some((node) => node.id === id && isTouched(node)));
  if (upgradeOf(input) !== undefined || (stopped.length > 0 && stopped.length === leaders.length)) return 'yes';
  const handsOver = formerPrimaries(input, facts).length > 0;
  if (primary === undefined) {
    // only a server can tell whether a library's setting needs a restart, and what an unfinished deploy has left to do
    const mayRestart = changes.reloads.some(({ setting }) => /^postgresSettings\..+\./.test(setting));
    return stopped.length > 0 || handsOver || mayRestart || changes.unfinished.length > 0 ? 'perhaps' : 'no';
  }
  if (handsOver && preferred.some((id) => !facts.unhealthy.includes(id))) return 'yes';
  // the commands of a standalone cluster end with that switchover even if no hook makes it
  return preferred.length > 0 && !preferred.includes(primary.id) && !isPaused(input, facts) ? 'perhaps' : 'no';
}

/** Undefined if the deploy is known to empty none, or if all data is lost anyway. */
export function unloggedLoss(input: ReviewInput, facts: Facts): UnloggedLoss | undefined {
  if (isMajorityGone(input.changes, facts)) return undefined;
  const stops = stopsPrimary(input, facts);
  const unasked = facts.up === undefined ? 'the primary was not asked' : 'no server leads now';
  const { found = [], problems = facts.primary === undefined ? [unasked] : [] } = input.unlogged ?? {};
  if (stops === 'no' || found.length + problems.length === 0) return undefined;
  return {
    isCertain: stops === 'yes',
    relations: found,
    ...(problems.length > 0 && { doubt: withoutCredentials(listSome(problems)) }),
  };
}

/** For the verdict, such as `2 unlogged tables are emptied`. */
export function unloggedClause({ isCertain, relations, doubt }: UnloggedLoss): string {
  if (relations.length === 0) return 'it is not known whether there are unlogged tables that lose their rows';
  const clauseOf = (kind: UnloggedRelation['kind'], fate: string) => {
    const { length } = relations.filter((one) => one.kind === kind);
    const verb = !isCertain ? 'may be' : length === 1 ? 'is' : 'are';
    return length === 0 ? [] : [`${count(length, `unlogged ${kind}`)} ${verb} ${fate}`];
  };
  const least = doubt === undefined ? '' : 'at least ';
  return `${least}${list([...clauseOf('table', 'emptied'), ...clauseOf('sequence', 'set back')])}`;
}

/** Without a primary to ask, the review is not Safe anyway, or their contents are lost already. */
export function unloggedWarnings(input: ReviewInput, facts: Facts): Finding[] {
  const loss = unloggedLoss(input, facts);
  if (loss === undefined || facts.primary === undefined) return [];
  const { isCertain, relations, doubt } = loss;
  const cause = `The primary ${isCertain ? 'restarts or changes' : 'may change'}, which`;
  const sentences = (kind: UnloggedRelation['kind'], effect: string, remedy: string) => {
    const names = relations.filter((one) => one.kind === kind).map((one) => `${one.name} in database ${one.database}`);
    const noun = `unlogged ${kind}${names.length === 1 ? '' : 's'}`;
    return names.length === 0 ? [] : [`${cause} ${effect} the ${noun} ${listSome(names)}. ${remedy}`];
  };
  return [
    ...sentences('table', 'empties', 'To keep the rows of a table, run ALTER TABLE … SET LOGGED first.'),
    ...sentences(
      'sequence',
      'sets back',
      'To keep a sequence from repeating values, run ALTER SEQUENCE … SET LOGGED first.',
    ),
    ...(doubt === undefined
      ? []
      : [`${cause} empties every unlogged table, and not every database could be asked for them (see "Not known").`]),
  ].map((text) => finding(text));
}

/** For the section "Not known". */
export function unloggedDoubts(loss: UnloggedLoss | undefined): string[] {
  if (loss?.doubt === undefined) return [];
  return [
    `Which unlogged tables there are, all of which are empty after a restart or a change of the primary: ${loss.doubt}.`,
  ];
}
