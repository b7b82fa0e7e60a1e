/** What many declared roles and databases add to a deploy that has nothing to do. */
import { repeat, type Benchmark } from '../kit.js';
import { summarize } from '../statistics.js';

const nodes = 3;
const count = { roles: 200, databases: 50 };

/** Every database has an extension and readers, so that a deploy has to look into each. */
function declaration(): Record<string, string> {
  const databaseOf = (index: number) => `database${index % count.databases}`;
  const roles = Array.from({ length: count.roles }, (_, index) => [
    `role${index}`,
    index < count.databases ? {} : { readOnly: [databaseOf(index)], settings: { statement_timeout: '5s' } },
  ]);
  const databases = Array.from({ length: count.databases }, (_, index) => [
    databaseOf(index),
    { owner: `role${index}`, extensions: ['pg_trgm'] },
  ]);
  return {
    PGRAFT_ROLES: JSON.stringify(Object.fromEntries(roles)),
    PGRAFT_DATABASES: JSON.stringify(Object.fromEntries(databases)),
  };
}

export const roles: Benchmark = {
  name: 'roles',
  about: `what ${count.roles} roles and ${count.databases} databases add to a deploy with nothing to do`,
  runs: 3,
  async measure({ cluster, runs }) {
    const timesWith = async (settings: Record<string, string>) => {
      const first = await cluster.start(nodes, settings);
      const started = await repeat(runs, async () => cluster.start(nodes, settings));
      return { first, started, deployed: await repeat(runs, async () => cluster.deploy(nodes, settings)) };
    };
    const [plain, declared] = [await timesWith({}), await timesWith(declaration())];
    const added = (kind: 'started' | 'deployed') => declared[kind].map((time) => time - summarize(plain[kind]).median);
    return [
      { what: 'npm start that creates them', unit: 's', values: [declared.first] },
      { what: 'npm start again, without them', unit: 's', values: plain.started },
      { what: 'added to npm start', unit: 's', limit: { median: 3 }, values: added('started') },
      { what: 'cdktf deploy again, without them', unit: 's', values: plain.deployed },
      { what: 'added to cdktf deploy', unit: 's', limit: { median: 3 }, values: added('deployed') },
    ];
  },
};
