/** The scenes of session state. Each reads the state too, so it notices both the loss of its own and another client's. */
import { mayRunInFunction, momentary } from './allowed.js';
import { bind, close, describe, execute, notified, parse, query, sync } from './requests.js';
import { command, step, type Scene, type Stage, type Step } from './scene.js';
import { inFunction, readSettings, settingChange } from './settings.js';
import { hasAnswer } from './transcript.js';

/** Everything that a session can have besides its settings. The names of drivers' statements differ in a pool. */
export const readState = `select
  array(select objid || mode from pg_locks where locktype = 'advisory' and pid = pg_backend_pid() order by 1) as locks,
  array(select relname from pg_class where relnamespace = pg_my_temp_schema() order by 1) as tables,
  array(select proname from pg_proc where pronamespace = pg_my_temp_schema() order by 1) as functions,
  array(select pg_listening_channels() order by 1) as channels,
  array(select name from pg_cursors where is_holdable order by 1) as cursors,
  array(select name from pg_prepared_statements where from_sql order by 1) as statements`;

/** Runs a command alone, in a function, or in a transaction or a savepoint that may be undone. */
function* somehow(stage: Stage, sql: string): Generator<Step, void, void> {
  const { dice } = stage;
  const commands = dice.weighted([
    [8, [sql]],
    [mayRunInFunction(sql) ? 2 : 0, [inFunction(stage, sql)]],
    [1, ['begin', sql, 'commit']],
    [1, ['begin', sql, 'rollback']],
    [1, ['begin', sql, 'select 1 / 0', 'commit']],
    [1, ['begin', 'savepoint point', sql, 'rollback to point', 'commit']],
  ]);
  if (dice.oneIn(5)) yield step(query(commands.join(';')));
  else for (const one of commands) yield command(stage, one);
}

export const settings: Scene = function* (stage) {
  for (let changes = stage.dice.between(0, 2); changes > 0; changes--) yield* somehow(stage, settingChange(stage));
  yield command(stage, readSettings);
};

/** The parser reads each of these texts by a setting, so clients whose settings differ must not share the statement. */
export const sharedText: Scene = function* (stage) {
  const { dice, fixture } = stage;
  const [sql, setting, values] = dice.pick([
    ["select extract(epoch from timestamptz '2027-01-08 00:00')", 'TimeZone', ['Asia/Tokyo', 'America/New_York']],
    ["select extract(month from date '01/02/2027')", 'DateStyle', ['DMY', 'MDY']],
    ["select extract(epoch from interval '-1 2:03:04')", 'IntervalStyle', ['sql_standard', 'postgres']],
    [String.raw`select length('a\nb')`, 'standard_conforming_strings', ['on', 'off']],
    ["select length('\xc3\xa9')", 'client_encoding', ['LATIN1', 'UTF8']],
    ['select * from place', 'search_path', [`${fixture.schema}_a`, `${fixture.schema}_b`]],
    // the server does not report this one to its client
    ['select null = null', 'transform_null_equals', ['on', 'off']],
  ] as const);
  const name = dice.pick(['', 'shared', 'shared']);
  const change = `${setting} = '${dice.pick<string>(values)}'`;
  const before = dice.pick([[], [], [`set ${change}`], ['begin', `set local ${change}`], ['begin', `set ${change}`]]);
  const isInBatch = dice.oneIn(2);
  if (!isInBatch) for (const one of before) yield command(stage, one);
  const start = isInBatch ? before.flatMap((one) => [parse('', one), bind(''), execute()]) : [];
  yield step(close(name), ...start, parse(name, momentary(sql)), ...(dice.oneIn(2) ? [describe(name)] : []), sync);
  for (let runs = dice.between(1, 3); runs > 0; runs--) yield step(bind(name), execute(), sync);
};

export const sequences: Scene = function* (stage) {
  const { dice, fixture, session } = stage;
  const [own, shared] = [`'${fixture.schema}.own_${session}'`, `'${fixture.schema}.shared'`];
  const draw = `select nextval(${shared}) > 0, nextval(${own})`;
  const read = () => query(dice.pick([`select currval(${own})`, `select currval(${shared}) > 0`, 'select lastval()']));
  if (dice.oneIn(3)) yield* [command(stage, 'begin'), command(stage, draw), step(read()), command(stage, 'commit')];
  else if (dice.oneIn(2)) yield command(stage, draw);
  if (stage.transcript.status === 'I') yield step(read());
};

interface Kind {
  readonly make: readonly string[];
  readonly use: readonly string[];
  readonly giveUp: readonly string[];
}

/** State that keeps its server connection. A scene mostly gives it up again, so that the session also shares connections. */
function keeping(kindOf: (stage: Stage) => Kind, more?: Scene): Scene {
  return function* (stage) {
    const { dice } = stage;
    const { make, use, giveUp } = kindOf(stage);
    for (let times = dice.between(1, 2); times > 0; times--) yield* somehow(stage, momentary(dice.pick(make)));
    for (let times = dice.between(1, 3); times > 0; times--)
      yield command(stage, momentary(dice.pick([...use, readState])));
    if (more) yield* more(stage);
    if (dice.oneIn(3)) yield* settings(stage);
    if (!dice.oneIn(5)) yield* somehow(stage, dice.oneIn(8) ? 'discard all' : dice.pick(giveUp));
    yield command(stage, readState);
  };
}

const locks = keeping(({ fixture, session }) => {
  const call = (name: string) => `select pg_${name}(${fixture.key}, ${session})`;
  return {
    make: ['advisory_lock', 'try_advisory_lock', 'advisory_lock_shared', 'advisory_xact_lock'].map(call),
    use: [call('try_advisory_xact_lock')],
    giveUp: [call('advisory_unlock'), 'select pg_advisory_unlock_all()'],
  };
});

const temporaryObjects = keeping(({ session }) => ({
  make: [
    `create temporary table scratch as select ${session} as n`,
    'create temporary table if not exists scratch (n int primary key)',
    'create temporary table scratch (n int) on commit delete rows',
    'create temporary table scratch (n int) on commit drop',
    `create or replace function pg_temp.mine() returns int language sql as 'select ${session}'`,
  ],
  use: ['select * from scratch order by n', `insert into scratch values (${session})`],
  giveUp: ['drop table if exists scratch', 'discard temp'],
}));

const channelOf = ({ fixture, session }: Stage) => `${fixture.schema}_${session}`;

const listening = keeping(
  (stage) => ({
    make: [`listen ${channelOf(stage)}`],
    use: [`notify ${channelOf(stage)}`, `select pg_notify('${channelOf(stage)}', repeat('p', 5000))`],
    giveUp: [`unlisten ${channelOf(stage)}`, 'unlisten *'],
  }),
  function* (stage) {
    const { transcript, dice } = stage;
    yield step(query('select pg_listening_channels()'));
    if (transcript.status === 'I' && hasAnswer(transcript.exchanges.at(-1), 'D'))
      yield step(notified(`notify ${channelOf(stage)}, '${'p'.repeat(dice.pick([1, 7_000]))}'`));
  },
);

const heldCursors = keeping(
  ({ session }) => ({
    make: [`declare held cursor with hold for select n, ${session} from generate_series(1, 30) n`],
    use: ['fetch 2 from held', 'move 3 in held'],
    giveUp: ['close held', 'close all'],
  }),
  function* ({ dice }) {
    if (dice.oneIn(2)) yield step(execute('held', 2), sync);
  },
);

const preparedBySql = keeping(
  ({ session }) => ({
    make: [`prepare by_sql (int) as select $1, ${session}`],
    use: ['execute by_sql (1)'],
    giveUp: ['deallocate by_sql', 'deallocate all'],
  }),
  function* ({ dice }) {
    if (dice.oneIn(3)) yield step(describe('by_sql'), bind('by_sql', '', ['2']), execute(), sync);
  },
);

/** The server refuses a change of this setting once its process has used a temporary table. */
const temporaryBuffers = keeping(() => ({
  make: ["set temp_buffers = '2MB'"],
  use: ['show temp_buffers'],
  giveUp: ['reset temp_buffers'],
}));

export const keepingScenes = [locks, temporaryObjects, temporaryBuffers, listening, heldCursors, preparedBySql];
