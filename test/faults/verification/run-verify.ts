/** npm run verify on a cluster of the fault tests. */
import { secretsPath, writeSecrets } from '../../../scripts/state/secrets.js';
import { verificationSchema, type Verification } from '../../../scripts/access/verification.js';
import type { FaultCluster } from '../fault-cluster.js';
import { openScripts, type Scripts } from '../scripts-on.js';

export interface Verified extends Verification {
  /** The exit status. */
  readonly status: number;
}

/** With the secrets in this checkout, as after a deploy from it. */
export function openCheckout(cluster: FaultCluster): Scripts {
  const scripts = openScripts(cluster);
  const { prefix, secrets } = scripts.live;
  if (secrets !== undefined) writeSecrets(secretsPath(prefix), secrets);
  return scripts;
}

/** @throws Error when it has no result */
export async function runVerify(scripts: Scripts): Promise<Verified> {
  const { status, stdout, output } = await scripts.npm('verify', '--json');
  if (stdout === '') throw new Error(`npm run verify ended with status ${status}:\n${output}`);
  return { ...verificationSchema.parse(JSON.parse(stdout)), status };
}
