/** For a command that would record something about another version of PostgreSQL than the data has. */
import { downgradeText, oldestVersion } from '../../../cluster/postgres-version.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { hasNewerImage, readDataVersion } from '../../access/data-versions.js';
import { answeringObjects, type Docker } from '../../access/docker.js';
import { UserError } from '../../lib/errors.js';

/** @throws UserError */
export async function expectSameVersion({ prefix, postgresVersion }: ClusterSettings, docker: Docker): Promise<void> {
  if (postgresVersion === oldestVersion && !hasNewerImage(await answeringObjects(prefix, docker))) return;
  const present = (await readDataVersion(prefix, docker)) ?? postgresVersion;
  if (present === postgresVersion) return;
  const cause =
    present > postgresVersion
      ? downgradeText(present, postgresVersion)
      : `the servers still have PostgreSQL ${present}; deploy first, or set postgresVersion to ${present}`;
  throw new UserError(`nothing was changed: ${cause}`);
}
