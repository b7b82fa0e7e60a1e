/** The SQL that pipelines prepare. Most texts are the same for all clients, so that the pool shares them. */
import { divisionByParameter } from './allowed.js';
import type { Dice } from './dice.js';
import { int4, type Value } from './requests.js';
import type { Stage } from './scene.js';
import { readSettings, settingChange } from './settings.js';

/** PostgreSQL tells names apart by their first 63 bytes, so the two long ones are the same name. */
export const statementNames = ['s1', 's2', 's3', 's4', 'S1', 'a "b"', `${'l'.repeat(63)}1`, `${'l'.repeat(63)}2`];

export const padding = (size: number) => `/*${' '.repeat(size)}*/`;

function reading({ dice, fixture: { schema }, session }: Stage): string {
  return dice.pick([
    () => `select ${dice.between(1, 5)} as shared`,
    () => `select ${session} as session, ${dice.between(1, 1_000)} as own`,
    () => 'select $1 as value',
    () => 'select $1::int + 1 as next, $2::text as echo',
    () => divisionByParameter,
    () => `select n, $1::int from generate_series(1, ${dice.pick([0, 3, 10, 400])}) n`,
    () => `select repeat('r', ${dice.size()}) as long from generate_series(1, 2)`,
    () => `select ${padding(dice.size())} ${session} as padded`,
    () => `select ${padding(dice.pick([4_050, 9_000]))} $1::int as padded`,
    () => `select * from pg_class where oid = ${dice.between(1, 12)}`,
    () => `select ${Array.from({ length: dice.pick([90, 170]) }, (_, index) => `${index} as column_${index}`).join()}`,
    () => `select ${schema}.noisy(${dice.size()})`,
    // the parser sends a notice
    () => `select 1 as ${'too_long'.repeat(9)}`,
    () => `select count(*), sum(n), sum(length(padding)) from ${schema}.written where session = ${session}`,
    () => `copy (select n, repeat('c', ${dice.size()}) from generate_series(1, 3) n) to stdout`,
    () => dice.pick(['', ';', 'select', 'show server_encoding']),
  ])();
}

/** They fail when they are parsed, analysed, planned, run, half sent and committed. */
function failing({ dice, fixture: { schema }, session }: Stage): string {
  return dice.pick([
    'nonsense',
    'select from missing',
    'select 1; select 2; select 1 / 0',
    'select 1 / 0',
    'select 1 / (3 - n) from generate_series(1, 5) n',
    'copy (select 1 / (300 - n), n from generate_series(1, 400) n) to stdout',
    `select repeat('e', ${dice.size()})::int`,
    `insert into ${schema}.deferred values (${session}), (${session})`,
  ]);
}

export function transactionControl(dice: Dice): string {
  return dice.weighted([
    [4, 'begin'],
    [1, 'begin isolation level repeatable read'],
    [4, 'commit'],
    [2, 'rollback'],
    [1, 'commit and chain'],
    [2, 'savepoint point'],
    [2, 'rollback to point'],
    [1, 'release point'],
  ]);
}

export function deallocation(dice: Dice): string {
  return dice.weighted([
    [3, `deallocate ${dice.pick(['s1', 'S2', 'prepare s3', '"s4";'])}`],
    [2, `/* free */ DEALLOCATE "${dice.pick(statementNames.slice(0, -2)).replaceAll('"', '""')}"`],
    [1, 'deallocate all'],
    [1, 'discard all'],
    [1, 'discard plans'],
  ]);
}

/** A statement whose meaning is the same whenever it is parsed. */
export function anyStatement(stage: Stage): string {
  const { dice, fixture, session, hasState } = stage;
  const make = dice.weighted([
    [20, () => reading(stage)],
    [2, () => `insert into ${fixture.schema}.written values (${session}, ${dice.between(1, 9)}) returning n`],
    [2, () => failing(stage)],
    [3, () => transactionControl(dice)],
    [2, () => deallocation(dice)],
    [hasState ? 4 : 0, () => settingChange(stage)],
    [hasState ? 4 : 0, () => readSettings],
  ]);
  return make();
}

/** Now and then a value is invalid, or one too many. */
export function valuesFor(dice: Dice, sql: string): Value[] {
  const number = () =>
    dice.weighted<Value>([
      [20, String(dice.between(1, 99))],
      [3, int4(dice.between(1, 99))],
      [2, null],
      [1, dice.pick(['0', 'no number'])],
    ]);
  return [
    ...(sql.includes('$1') ? [number()] : []),
    ...(sql.includes('$2') ? ['v'.repeat(dice.size())] : []),
    ...(dice.oneIn(60) ? ['1'] : []),
  ];
}
