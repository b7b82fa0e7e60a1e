/** Finds a declared version of PostgreSQL that the servers do not have. A volume without a container is left to the trial. */
import { versionOfImage } from '../../../cluster/image-tag.js';
import { versionChangeText } from '../../../cluster/postgres-version.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { answeringObjects, type ClusterObjects, type Docker } from '../../access/docker.js';
import { UserError } from '../../lib/errors.js';

/** @returns the refusal, if there is one */
export function versionChange(declared: number, { containers }: ClusterObjects): string | undefined {
  const other = containers.map(({ image }) => versionOfImage(image ?? '')).find((version) => version !== declared);
  return other === undefined ? undefined : versionChangeText(other, declared);
}

/** For a command that would record something about the wrong version. @throws UserError */
export async function expectSameVersion({ prefix, postgresVersion }: ClusterSettings, docker: Docker): Promise<void> {
  const change = versionChange(postgresVersion, await answeringObjects(prefix, docker));
  if (change !== undefined) throw new UserError(`nothing was changed: ${change}`);
}
