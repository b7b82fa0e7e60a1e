/** Renews the certificates of an app's clusters when that is due. An empty plan runs no hook that would. */
import { join } from 'node:path';
import { commandName } from '../../base/commands.mjs';
import { providerVariables } from '../../base/provider-engine.mjs';
import type { DeclaredCluster } from '../../cluster/inventory.js';
import { UserError } from '../lib/errors.js';
import { programDirectory } from '../lib/paths.js';
import { $ } from '../lib/shell.js';

/** Each in a process of its own, whose variables point to that cluster. @throws UserError when one fails */
export async function renewCertificates(clusters: readonly DeclaredCluster[]): Promise<void> {
  for (const { prefix, hosts, home, engine, settings } of clusters) {
    const { tls = hosts && {}, nodes } = settings;
    if (tls === undefined || settings.tls?.certificate !== undefined || nodes === 0) continue;
    const place = {
      PGRAFT_PREFIX: prefix,
      PGRAFT_HOSTS: hosts ? JSON.stringify(hosts) : '',
      ...(home && { PGRAFT_HOME: home }),
    };
    const env = { ...process.env, ...providerVariables(engine), ...place };
    const launcher = join(programDirectory, 'pgraft_cluster.mjs');
    const { ok } = await $({
      env,
      stdio: ['ignore', 'inherit', 'inherit'],
    })`${process.execPath} ${launcher} rotate-tls --if-due`;
    if (!ok)
      throw new UserError(
        `the stack is deployed, but the certificate of cluster ${prefix} may be due for renewal, and was not renewed; fix the error above, then run ${commandName('rotate-tls', '--if-due')}`,
      );
  }
}
