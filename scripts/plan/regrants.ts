/** What a deploy gives to the readers and writers that a database has already. Pure. */
import { shownName } from '../../cluster/catalog.js';
import type { Change } from '../catalog/changes.js';
import { describeChange, describeRegrant, keepingATable } from '../catalog/describe.js';
import { listSome } from './format.js';

/** A comment has a size limit. */
const mostLines = 4;

/**
 * @param drift those of `due` that the deployed declaration would make too
 * @param actor what makes the changes, such as "The deploy"
 */
export function regrantLines(due: readonly Change[], drift: readonly Change[], actor: string): string[] {
  const regrants = due.flatMap((change) => {
    if (change.kind !== 'share-tables' && change.kind !== 'share-rows') return [];
    const { kind, database } = change;
    const hasDrifted = drift.some((one) => one.kind === kind && one.database === database);
    const words = describeRegrant(change) ?? (hasDrifted ? describeChange(change) : undefined);
    return words === undefined ? [] : [{ database, words }];
  });
  if (regrants.length === 0) return [];
  const others = [...new Set(regrants.slice(mostLines).map(({ database }) => shownName(database)))];
  const sentences = [
    ...regrants.slice(0, mostLines).map(({ words }) => `${actor} ${words}.`),
    ...(others.length === 0 ? [] : [`It also grants what is lacking in ${listSome(others)}.`]),
    `To ${keepingATable}.`,
  ];
  return [sentences.join(' ')];
}
