/** The major version of PostgreSQL that tests run their servers with. */
import { defaultVersion, postgresVersions } from '../../cluster/postgres-version.js';

const text = process.env['PGRAFT_TEST_POSTGRES'] || String(defaultVersion);

export const major = Number(text);

if (!postgresVersions.includes(major)) {
  throw new Error(`PGRAFT_TEST_POSTGRES is ${JSON.stringify(text)}; make it ${postgresVersions.join(' or ')}`);
}
