/** How long npm run diagnose takes with many tables, and with many databases. */
import { openSql } from '../../scripts/access/sql.js';
import { superuserPassword } from '../../scripts/catalog/session.js';
import type { Diagnosis } from '../../scripts/diagnose/diagnosis.js';
import { FaultCluster } from '../../test/faults/fault-cluster.js';
import { openCheckout } from '../../test/faults/verification/run-verify.js';
import { whole } from '../../test/faults/verify.js';
import { wide } from '../../test/support/eventually.js';
import { everyStandbyReplayed } from '../../test/support/missing-rows.js';
import { deadline } from '../bulk.js';
import { chooseCases } from '../choose.js';
import { repeat, type Benchmark, type Series } from '../kit.js';
import { figure } from '../table.js';

const cases = [
  { name: 'tables', databases: 1, tables: 10_000 },
  { name: 'databases', databases: 100, tables: 20 },
];

/** Each table has a sequence in use, a TOAST table, and an unused index, for which every standby has to be asked. */
const createTables = (count: number) => `
  do $$ begin for n in 1..${count} loop
    execute format('create table t%s (id serial primary key, note text); create index on t%1$s (note); insert into t%1$s values (setval(''t%1$s_id_seq'', 50000))', n);
    if n % 100 = 0 then commit; end if;
  end loop; end $$`;

export const diagnose: Benchmark = {
  name: 'diagnose',
  about: 'npm run diagnose on three idle servers, with 10,000 tables and with 100 databases',
  runs: 5,
  cases: cases.map(({ name }) => name),
  heeds: ['size'],
  async measure({ runs, only, size = 1, signal }) {
    const series: Series[] = [];
    for (const one of chooseCases(cases, only)) {
      const isOfTables = one.name === 'tables';
      const databases = isOfTables ? 1 : Math.ceil(one.databases * size);
      const tables = isOfTables ? Math.ceil(one.tables * size) : one.tables;
      const cluster = await FaultCluster.form(3, {
        dockerOptions: ['--env', 'PGRAFT_PRELOAD_LIBRARIES=pg_stat_statements'],
        // the creation of the tables keeps all cores busy, and a failover would end it
        settings: "pgraft.election_timeout = '5s'",
      });
      const scripts = openCheckout(cluster);
      const what = `${databases * tables} tables in ${databases === 1 ? 'one database' : `${databases} databases`}`;
      /** Prints its figures at once, because an interrupted benchmark has no table. */
      const measureOnce = async (title: string, indexes: number) => {
        signal.throwIfAborted();
        const { stdout, output, milliseconds } = await scripts.npm('diagnose', '--json');
        if (stdout === '') throw new Error(`npm run diagnose has failed:\n${output}`);
        const { unusedIndexes, unchecked } = JSON.parse(stdout) as Diagnosis;
        const seconds = milliseconds / 1000;
        console.error(`  ${title}: ${figure(seconds)} s, ${unusedIndexes.length} of ${indexes} unused indexes`);
        for (const check of unchecked) console.error(`    not checked: ${JSON.stringify(check)}`);
        return { seconds, gaps: Math.abs(indexes - unusedIndexes.length) + unchecked.length };
      };
      try {
        await whole(cluster, 5 * wide, 1_000);
        // the launcher may have to build dist/ first, which is not to count
        await measureOnce('the empty cluster', 0);
        const primary = await cluster.primary();
        const { endpoint } = primary;
        for (let number = 1; number <= databases; number += 1) {
          signal.throwIfAborted();
          await scripts.live.sql?.query(endpoint, `create database shop${number}`, { deadline });
          const sql = openSql(superuserPassword(scripts.live), { database: `shop${number}` });
          await sql.query(endpoint, createTables(tables), { deadline }).finally(() => {
            sql.close();
          });
        }
        await everyStandbyReplayed(primary, cluster.others(primary), 10 * wide);
        const results = await repeat(runs, async () => measureOnce(what, databases * tables));
        const gaps = results.map((result) => result.gaps);
        series.push(
          { what: `${what}: time`, unit: 's', limit: 10, values: results.map(({ seconds }) => seconds) },
          { what: `${what}: indexes and checks that it has missed`, unit: 'count', limit: 0, values: gaps },
        );
      } finally {
        scripts.close();
        cluster.remove();
      }
    }
    return series;
  },
};
