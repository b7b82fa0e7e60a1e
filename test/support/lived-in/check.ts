/** The one check that the lived-in database is whole. It changes no row. */
import pg from 'pg';
import { expect } from 'vitest';
import { eventually } from '../eventually.js';
import { accounts } from './contents.js';
import { pinned, type Part, type RunSql } from './declaration.js';

export interface Expected {
  readonly part: Part;
  /** It was loaded as its owner, who so got the superuser's table. @default false */
  readonly wasLoaded?: boolean;
  /** The groups of `readOnly` and `readWrite` have their rights. Not so before a deploy has seen it. @default true */
  readonly isShared?: boolean;
  /** The extension that `shop` created is still its own. Not so after a dump by hand, or pg_upgrade. @default true */
  readonly ownsExtension?: boolean;
  /** The pinned extension has its old version. A plain dump gives it the server's default version. @default true */
  readonly isPinned?: boolean;
}

/** The answer is the first value of the statement's result, or `denied`. */
type Probe = readonly [role: string, statement: string, answer: string];

const denied = 'denied';
const listOf = (value: string, from: string) =>
  `select string_agg(v, ' ' order by v collate "C") from (select (${value})::text as v from ${from}) r`;
const sumUpTo = (count: number) => (count * (count + 1)) / 2;

const rows = (part: Part): Probe[] => [
  ['shop', listOf("concat_ws(':', id, code, name, slug)", 'products'), '1:A:Crème:creme 2:B:Café:cafe 3:C:Tea:tea'],
  ['shop', listOf('label', 'labels'), 'CAFE CREME TEA'],
  ['shop', listOf('label || count', 'bestsellers'), 'CAFE167 CREME167 TEA166'],
  ['shop', "select count(*) || ' ' || sum(id) from sales", `500 ${sumUpTo(500)}`],
  ['shop', 'select count(*) from sales_2025', '365'],
  ['shop', "select count(*) || ' ' || sum(balance) from accounts", `${accounts[part]} ${sumUpTo(accounts[part])}`],
  ['shop', 'select name || amount from salaries', 'Ada100'],
  ['shop', listOf('content', 'pictures'), '7001 7002'],
  ['postgres', listOf('note', 'notes'), 'of clerk of shop of web'],
  ['postgres', 'select name || slug from legacy', 'Überuber'],
];

const definitions: Probe[] = [
  ['shop', "insert into products (code, name) values ('D', 'Maté') returning slug || (id > 3)", 'matetrue'],
  ['shop', "insert into products (code, name) values ('é', 'Milk') returning id", 'check_violation'],
  ['shop', "insert into products (code, name) values ('D', 'TEA') returning id", 'unique_violation'],
  ['shop', "insert into sales (product, day) values (9, '2025-01-01') returning id", 'foreign_key_violation'],
  ['shop', "insert into sales (product, day) values (1, '2030-01-01') returning id > 500", 'true'],
  ['postgres', "select count(proconfig) from pg_proc where pronamespace = 'util'::regnamespace", '0'],
  [
    'postgres',
    'select setconfig[1] from pg_db_role_setting, pg_database d where (d.oid, datname, setrole) = (setdatabase, current_database(), 0)',
    'search_path=public, util',
  ],
];

function version({ isPinned = true }: Expected): Probe {
  const wanted = isPinned ? `'${pinned.version}'` : 'default_version';
  const statement = `select installed_version = ${wanted} from pg_available_extensions where name = '${pinned.name}'`;
  return ['postgres', statement, 'true'];
}

function owners({ wasLoaded = false, ownsExtension = true }: Expected): Probe[] {
  const ours =
    "'products', 'labels', 'bestsellers', 'sales', 'sales_2025', 'sales_later', 'notes', 'ledger', 'salaries'";
  const ownerOf = (column: string, from: string) =>
    `select string_agg(distinct ${column}::regrole::text, ' ') from ${from}`;
  return [
    ['postgres', ownerOf('relowner', `pg_class where relname in (${ours}, 'pictures', 'accounts')`), 'shop'],
    ['postgres', ownerOf('proowner', "pg_proc where proname in ('slug', 'fold', 'is_code')"), 'shop'],
    ['postgres', ownerOf('relowner', "pg_class where relname = 'legacy'"), wasLoaded ? 'shop' : 'postgres'],
    ['postgres', ownerOf('extowner', "pg_extension where extname = 'unaccent'"), ownsExtension ? 'shop' : 'postgres'],
    ['postgres', listOf("oid || ':' || lomowner::regrole", 'pg_largeobject_metadata'), '7001:shop 7002:web'],
    ['shop', 'select count(*) from legacy', wasLoaded ? '1' : denied],
  ];
}

const picture = (id: number) => `select convert_from(lo_get(${id}), 'utf8')`;
const connects = "select has_database_privilege(current_database(), 'connect')";

const rightsByHand: Probe[] = [
  ['shop', listOf('note', 'notes'), 'of shop'],
  ['shop', picture(7001), 'of shop'],
  ['web', picture(7002), 'of web'],
  ['web', picture(7001), denied],
  ['clerk', picture(7001), 'of shop'],
  ['clerk', picture(7002), denied],
  ['clerk', listOf('note', 'notes'), 'of clerk'],
  ['clerk', "insert into notes values ('shop', 'forged') returning 1", denied],
  ['clerk', 'select sum(amount) from ledger', '12'],
  ['clerk', 'insert into ledger values (1) returning amount', '1'],
  ['clerk', 'delete from ledger returning 1', denied],
  ['clerk', 'select name from salaries', 'Ada'],
  ['clerk', 'select amount from salaries', denied],
  ['clerk', 'select slug from legacy', 'uber'],
  ['clerk', 'select count(*) from products', denied],
];

const declaredRights: Probe[] = [
  ...['web', 'analyst', 'clerk'].map((role): Probe => [role, connects, 'true']),
  ['web', "insert into sales (product, day) values (1, '2025-06-01') returning product", '1'],
  ['web', "update legacy set name = 'Où' returning slug", 'ou'],
  ['web', listOf('note', 'notes'), 'of web'],
  ['analyst', 'select count(*) from sales', '500'],
  ['analyst', 'select count(*) from legacy, labels, bestsellers', '9'],
  ['analyst', 'select count(*) from notes', '0'],
  ['analyst', 'delete from sales returning 1', denied],
];

const ofPackages: Probe[] = [
  ['shop', "select id from tastes order by taste <-> '[20,6]' limit 1", '20'],
  ['shop', "insert into products (code, name) values ('D', 'Creme') returning id", 'unique_violation'],
  ['postgres', "select indisvalid from pg_index where indexrelid = 'tastes_near'::regclass", 'true'],
  ['shop', listOf("concat_ws(':', jobname, username, active)", 'cron.job'), 'tick:shop:t'],
];

/** One session answers all, and rolls each back. */
function answersSql(probes: readonly Probe[]): string {
  const values = probes.map(([role, statement]) => `('${role}', ${pg.escapeLiteral(statement)})`);
  return `
    do $probes$
    declare probe record; answer text; answers text[];
    begin
      set local search_path = public, util;
      for probe in values ${values.join(', ')} loop
        begin
          execute format('set local role %I', probe.column1);
          execute format('with r (v) as (%s) select v::text from r', probe.column2) into answer;
          raise sqlstate 'UNDO0';
        exception
          when sqlstate 'UNDO0' then null;
          when insufficient_privilege then answer := '${denied}';
          when check_violation then answer := 'check_violation';
          when unique_violation then answer := 'unique_violation';
          when foreign_key_violation then answer := 'foreign_key_violation';
          when others then answer := sqlerrm;
        end;
        answers := answers || answer;
      end loop;
      perform set_config('lived_in.answers', to_json(answers)::text, false);
    end $probes$;
    select current_setting('lived_in.answers')`;
}

/** Its rows, definitions and owners, what each role may do, and that its job runs. */
export async function expectWhole(run: RunSql, expected: Expected): Promise<void> {
  const { part, isShared = true } = expected;
  const probes = [
    ...[...rows(part), ...definitions, version(expected), ...owners(expected), ...rightsByHand],
    ...(isShared ? declaredRights : []),
    ...(part === 'whole' ? ofPackages : []),
  ];
  const lastLine = async (script: string) => (await run(script)).trim().split('\n').at(-1) ?? '';
  const answers = JSON.parse(await lastLine(answersSql(probes))) as (string | null)[];
  const wrong = probes.flatMap(([role, statement, answer], index) =>
    answers[index] === answer ? [] : `${role}: ${statement}: ${String(answers[index])} instead of ${answer}`,
  );
  expect(wrong, wrong.join('\n')).toEqual([]);
  if (part === 'basic') return;
  const since = await lastLine('select now()');
  const ticks = `select exists (select from public.ticks where at > '${since}' and (role, word) = ('shop', 'tick'))`;
  await eventually('a run of the job', async () => (await lastLine(ticks)) === 't', Boolean, 90_000);
}
