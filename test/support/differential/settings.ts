/** The settings that sessions change, the ways in which they do so, and the query that reads all of them. */
import { readCustomSetting } from './allowed.js';
import type { Dice } from './dice.js';
import type { Parameters } from './line.js';
import type { Stage } from './scene.js';

/** The server reports these to its client, and a pool accepts them at the login. */
const reported = {
  application_name: ['shop', 'Shop', 'SHOP', "it's", ''],
  client_encoding: ['UTF8', 'LATIN1'],
  DateStyle: ['ISO, MDY', 'ISO, DMY', 'German, DMY', 'SQL, MDY'],
  IntervalStyle: ['postgres', 'iso_8601', 'sql_standard'],
  TimeZone: ['UTC', 'Asia/Tokyo', 'America/New_York'],
  standard_conforming_strings: ['on', 'off'],
};

const builtIn = {
  ...reported,
  work_mem: ['1MB', '4MB', '7000kB'],
  statement_timeout: ['0', '10min'],
  synchronous_commit: ['off', 'local', 'on'],
  extra_float_digits: ['-3', '1'],
  bytea_output: ['escape', 'hex'],
  random_page_cost: ['1.1', '1.23456789'],
  transform_null_equals: ['on', 'off'],
  enable_seqscan: ['off', 'on'],
  client_min_messages: ['error', 'notice'],
  default_transaction_isolation: ['repeatable read', 'read committed'],
  default_transaction_read_only: ['on', 'off', 'off'],
};

const custom = ['app.tenant', 'app.user_name', 'Other.Mixed'];

export const readSettings = `select current_user, session_user, ${[
  ...[...Object.keys(builtIn), 'search_path', 'role'].map((name) => `current_setting('${name}')`),
  ...custom.map(readCustomSetting),
].join()}, 1 / 3::float8, 'b'::bytea`;

/** Quotes in the one way that does not depend on standard_conforming_strings. */
export const literal = (value: string) => `E'${value.replaceAll('\\', '\\\\').replaceAll("'", "''")}'`;

const otherCommands = [
  'reset role',
  'reset session authorization',
  'set session characteristics as transaction read write',
  'set transaction read only',
  'set time zone -7',
  'set time zone local',
  "set names 'latin1'",
  "set schema 'public'",
  "select set_config('app.tenant', null, false)",
];

function customValue({ dice, session }: Stage): string {
  return dice.pick([
    () => literal(`tenant ${session}`),
    () => literal(dice.pick(['acme', 'Acme', 'ACME'])),
    () => literal(dice.pick(['', ' ', "it's", 'back\\slash', 'a,b="c"', 'two\nlines', 'default'])),
    () => String.raw`E'gr\u00fc\u00df'`,
    () => literal(`${'l'.repeat(dice.size())}${dice.pick(['a', 'A'])}`),
  ])();
}

function assignment(stage: Stage): readonly [name: string, value: string] {
  const { dice, fixture } = stage;
  const [name, values] = dice.pick(Object.entries(builtIn));
  return dice.weighted<() => readonly [string, string]>([
    [6, () => [name, literal(dice.pick(values))]],
    [1, () => ['TimeZone', literal(dice.pick([...reported.TimeZone, 'asia/tokyo', 'Nowhere']))]],
    [2, () => ['search_path', literal(`${fixture.schema}_${dice.pick(['a', 'b'])}`)]],
    [5, () => [dice.pick(custom), customValue(stage)]],
  ])();
}

export function settingChange(stage: Stage): string {
  const { dice, fixture } = stage;
  const [name, value] = assignment(stage);
  const direct = dice.weighted([
    [8, `set ${name} = ${value}`],
    [2, `set local ${name} = ${value}`],
    [3, `select set_config('${name}', ${value}, false)`],
    [1, `select set_config('${name}', ${value}, true)`],
    [2, `reset ${name}`],
    [1, `set ${name} to default`],
    [1, 'reset all'],
    [2, `set ${dice.pick(['', '', 'local '])}role ${dice.pick([...fixture.roles, 'none'])}`],
    [2, dice.pick(otherCommands)],
  ]);
  return dice.oneIn(4) ? inFunction(stage, direct) : direct;
}

/** Hides a command from everyone who reads only the SQL that the client sends. */
export function inFunction({ dice, fixture }: Stage, sql: string): string {
  return `select ${fixture.schema}.${dice.pick(['run', 'run', 'run_and_undo', 'run_with_own_settings'])}(${literal(sql)})`;
}

/** Half of the clients have none, so that some clients have equal settings. */
export function startupParameters(dice: Dice): Parameters {
  if (dice.oneIn(2)) return {};
  const spellings = {
    ...reported,
    TimeZone: [...reported.TimeZone, 'asia/tokyo'],
    DateStyle: [...reported.DateStyle, 'ISO'],
  };
  const chosen = Object.entries(spellings).filter(() => dice.oneIn(2));
  return Object.fromEntries(chosen.map(([name, values]) => [name, dice.pick(values)]));
}
