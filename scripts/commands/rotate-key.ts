/** npm run rotate-key: rotates the Raft authentication key while the servers run. */
import prettyMs from 'pretty-ms';
import { commandName } from '../../base/commands.mjs';
import { openCommand } from '../lib/command-line.js';
import { readSecrets, secretsPath, writeSecrets, type Secrets } from '../state/secrets.js';
import { refreshSecrets } from '../access/recover-secrets.js';
import { changeCluster } from '../operations/entry/change-cluster.js';
import { rotateKey } from '../operations/members/rotate-key.js';

export const command = openCommand('rotate-key')
  .description('Replace the key with which the servers authenticate each other, without interrupting writes.')
  .addHelpText(
    'after',
    `
All servers must be running. First they all learn the new key, then they all use it, and then they forget the old key.
If the command fails or is interrupted, the cluster keeps running with both keys. Run the command again to finish.

Example: ${commandName('rotate-key')}`,
  );

export async function run(): Promise<number> {
  return changeCluster('rotate-key', commandName('rotate-key'), async (live, { report, cancellation: { end } }) => {
    const begin = performance.now();
    const path = secretsPath(live.prefix);
    const current = await refreshSecrets(live.docker, live.prefix);
    const remembered = current?.is_key_order_unknown !== true;
    // save only the keys: a deploy may have recorded other members in the meantime
    const save = (secrets: Secrets) => {
      const { raft_key, next_raft_key, former_raft_key } = secrets;
      const keys = { raft_key, next_raft_key, former_raft_key, is_key_order_unknown: undefined };
      writeSecrets(path, { ...(readSecrets(path) ?? secrets), ...keys });
    };
    const { fingerprint } = await rotateKey({ ...live, secrets: current }, { remembered, save, report, end });
    console.log(
      `The key of cluster ${live.prefix} is ${fingerprint} now (its fingerprint), after ${prettyMs(performance.now() - begin)}. ` +
        'Connections that were open stay open.',
    );
    return 0;
  });
}
