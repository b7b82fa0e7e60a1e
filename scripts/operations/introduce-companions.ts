/**
 * Configures the companions, which are the poolers and the exporter. Each gets the server addresses, and a role with a
 * new password that is stored nowhere else.
 */
import { createHash, createHmac, pbkdf2Sync, randomBytes } from 'node:crypto';
import type { HookCluster } from '../../cluster/hook-input.js';
import type { Companion } from '../../cluster/image-tag.js';
import { UserError } from '../lib/errors.js';
import { found, notYet, waitUntil, type WaitOptions } from '../lib/wait.js';
import type { Live } from '../status/open.js';
import { readExistingCluster } from '../status/read.js';
import { primaryOf } from '../status/view.js';

const deadlines = { query: 10_000, tell: 10_000, ready: 60_000 };
const fix = 'see docker logs of that container, then deploy again';

export interface Introduced {
  /** Its program is `pgraft-<companion>`. Its role and the schema of its functions are `pgraft_<companion>`. */
  readonly companion: Companion;
  readonly containers: readonly string[];
  /** SQL that grants the role its privileges. */
  readonly rights: string;
}

/** @throws UserError when no server accepts writes, or a container rejects the configuration */
export async function introduceCompanions(
  { companion, containers, rights }: Introduced,
  { nodes }: Pick<HookCluster, 'nodes'>,
  live: Live,
): Promise<void> {
  const password = randomBytes(24).toString('hex');
  const { sql, docker } = live;
  const primary = primaryOf(await readExistingCluster(live));
  if (sql === undefined || primary?.endpoint === undefined)
    throw new UserError('no server accepts writes; npm run status tells why; deploy again when one does');
  const role = `pgraft_${companion}`;
  const statements = `
    do $$ begin
      if not exists (select from pg_roles where rolname = '${role}') then create role ${role}; end if;
    end $$;
    alter role ${role} login password '${scramSecret(password)}';
    create schema if not exists ${role};
    ${rights}`;
  await sql.query(primary.endpoint, statements, { deadline: deadlines.query });
  const lines = [`password=${password}`, ...nodes.map(({ hostname }) => `server=${hostname}`)];
  const input = lines.map((line) => `${line}\n`).join('');
  for (const container of containers) {
    const { ok, problem } = await docker.exec(container, [`pgraft-${companion}`, 'configure'], {
      input,
      deadline: deadlines.tell,
    });
    if (!ok) throw new UserError(`${container}: ${problem}; ${fix}`);
  }
}

/** Polls the companion's `state` command until `isReady` accepts the output. `unready` is reported until then. */
export async function waitForCompanion(
  { companion, container }: { readonly companion: Companion; readonly container: string },
  { isReady, unready }: { readonly isReady: (state: string) => boolean; readonly unready: string },
  { docker, clock, progress }: Pick<Live, 'docker' | 'clock'> & Pick<WaitOptions, 'progress'>,
): Promise<void> {
  const look = async () => {
    const { ok, problem, stdout } = await docker.exec(container, [`pgraft-${companion}`, 'state'], {
      deadline: deadlines.tell,
    });
    return ok && isReady(stdout) ? found(stdout) : notYet(ok ? unready : problem);
  };
  await waitUntil(`${container} to be ready`, look, { deadline: deadlines.ready, fix, clock, progress });
}

/** The password as PostgreSQL keeps it: what it logs of a statement has no secret then (RFC 5803). */
export function scramSecret(password: string, salt: Buffer = randomBytes(16)): string {
  const iterations = 4096;
  const salted = pbkdf2Sync(password, salt, iterations, 32, 'sha256');
  const key = (name: string) => createHmac('sha256', salted).update(name).digest();
  const stored = createHash('sha256').update(key('Client Key')).digest('base64');
  return `SCRAM-SHA-256$${iterations}:${salt.toString('base64')}$${stored}:${key('Server Key').toString('base64')}`;
}
