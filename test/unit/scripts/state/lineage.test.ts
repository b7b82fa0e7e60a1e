import { expect, it } from 'vitest';
import { endsOf, type LineArchive } from '../../../../scripts/state/lineage.js';

const closed = (name: string, archive: string) => ({ name, continues: { archive } });
const restored = (name: string, archive: string, after: string) => ({ name, continues: { archive, after } });
const first = { name: 'a', lastSegment: '05' };

it.each<[string, LineArchive[], string[]]>([
  ['archives without records follow each other by name', [{ name: 'c' }, first, { name: 'b' }], ['c']],
  ['a closed archive may have got WAL later', [first, closed('b', 'a')], ['b']],
  ['a restored cluster continues its source', [first, restored('b', 'a', '05')], ['b']],
  ['a source that got more WAL is an end too', [first, restored('b', 'a', '04')], ['a', 'b']],
  ['two restores of one archive fork', [first, restored('b', 'a', '05'), restored('c', 'a', '05')], ['b', 'c']],
  ['a rehearsal stays an end when production goes on', [first, restored('b', 'a', '04'), closed('c', 'a')], ['b', 'c']],
  ['an empty cluster hides no earlier one', [first, { name: 'b', continues: null }], ['a', 'b']],
  ['a removed archive does not break the line', [first, closed('c', 'b')], ['c']],
  ['the record counts, not the clock that made the name', [closed('a', 'b'), { name: 'b', continues: null }], ['a']],
])('%s', (_, archives, ends) => {
  expect(endsOf(archives)).toEqual(ends);
});
