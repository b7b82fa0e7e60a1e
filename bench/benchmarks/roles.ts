/** What many declared roles and databases add to a deploy that has nothing to do. */
import { ClusterProject } from '../../test/support/cluster-project.js';
import { inTurns, type Benchmark, type Series } from '../kit.js';
import { deploys, secondsOf } from './everyday.js';

const count = { roles: 200, databases: 50 };

/** Every database has an extension and readers, so that a deploy has to look into each. */
function declaration() {
  const databaseOf = (index: number) => `database${index % count.databases}`;
  const roles = Array.from({ length: count.roles }, (_, index): [string, object] => [
    `role${index}`,
    index < count.databases ? {} : { readOnly: [databaseOf(index)], settings: { statement_timeout: '5s' } },
  ]);
  const databases = Array.from({ length: count.databases }, (_, index): [string, object] => [
    databaseOf(index),
    { owner: `role${index}`, extensions: ['pg_trgm'] },
  ]);
  return { roles: Object.fromEntries(roles), databases: Object.fromEntries(databases) };
}

export const roles: Benchmark = {
  name: 'roles',
  about: `what ${count.roles} roles and ${count.databases} databases add to a deploy with nothing to do`,
  runs: 10,
  async measure({ runs, signal }) {
    const projects: ClusterProject[] = [];
    try {
      const plain = await ClusterProject.open();
      projects.push(plain);
      const declared = await ClusterProject.open(declaration(), '-declared');
      projects.push(declared);
      for (const project of projects) await project.mustStart({}, { deadline: 10 * 60_000 });
      const made = await declared.sqlAtPrimary("select count(*) from pg_database where datname ~ '^database'");
      if (Number(made) !== count.databases) throw new Error(`the deploy made ${made} databases`);
      const series: Series[] = [];
      for (const [name, deploy] of Object.entries(deploys)) {
        const without = { project: plain, values: [] as number[] };
        const withThem = { project: declared, values: [] as number[] };
        // the first run of each may compile
        for (const project of projects) secondsOf(await deploy(project));
        for (const { side } of inTurns([without, withThem], runs)) {
          signal.throwIfAborted();
          side.values.push(secondsOf(await deploy(side.project)));
        }
        const added = withThem.values.map((seconds, run) => seconds - (without.values[run] ?? NaN));
        series.push(
          { what: `${name} without them`, unit: 's', values: without.values },
          { what: `${name} with them`, unit: 's', values: withThem.values },
          { what: `added to ${name}`, unit: 's', limit: { median: 3 }, values: added },
        );
      }
      return series;
    } finally {
      for (const project of projects) await project.close();
    }
  },
};
