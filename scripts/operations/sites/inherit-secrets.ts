/** Gives a standby cluster the passwords and the CA of its source, which the archive keeps (stored-passwords.ts). */
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { StoredRole } from '../../access/held-secrets.js';
import { recoverFromServers } from '../../access/recover-secrets.js';
import { copyTls } from '../../access/server-tls.js';
import { fitsVerifier } from '../../lib/verifier.js';
import type { Archive } from '../../state/archives.js';
import { passwordsAmong } from '../backups/stored-passwords.js';
import { recordPasswords, spreadPasswords } from '../shared/spread-passwords.js';
import { sendTlsAtOnce } from '../tls/apply.js';
import { authoritiesIn } from '../backups/stored-authority.js';
import type { Tools } from '../shared/tools.js';

/** A cluster keeps its own CA only if the source has none. */
export async function inheritAuthority(
  cluster: HookCluster,
  archive: Archive,
  stored: readonly string[],
  tools: Tools,
): Promise<void> {
  const { state } = await copyTls(cluster.prefix, tools.docker);
  const authorities = authoritiesIn(stored);
  const isInherited = authorities.length === 1 && authorities[0]?.authority === state?.authority;
  await sendTlsAtOnce(cluster, authorities.length === 0 || isInherited ? undefined : archive, tools);
}

/**
 * Records which passwords fit the data now. All others are kept: a delayed copy may come to need one, and the passwords of
 * declared roles are derived from them.
 */
export async function inheritPasswords(prefix: string, stored: readonly string[], tools: Tools): Promise<void> {
  const chosen = await recoverFromServers(tools.docker, prefix);
  if (chosen === undefined) return;
  const { history, servers } = chosen;
  const others = passwordsAmong(stored);
  const fitting = (role: StoredRole) => {
    const verifiers = [...new Set(servers.flatMap((server) => server.verifiers?.[role] ?? []))];
    const candidates = [...new Set([...others, ...history.others, ...history[role]])];
    const fit = candidates.filter((password) => verifiers.some((verifier) => fitsVerifier(password, verifier)));
    if (fit.length === 0 && verifiers.length > 0)
      tools.report.note(`warning: the archive does not have the password of role ${role}; that password stays valid`);
    return fit;
  };
  const fit = { app: fitting('app'), postgres: fitting('postgres') };
  await recordPasswords(prefix, tools.docker, { ...fit, others });
  await spreadPasswords(
    prefix,
    tools,
    (['app', 'postgres'] as const).filter((role) => fit[role].length > 0),
  );
}
