/** What one server holds of the cluster's secrets. One shell reads it all, with the images of all releases. */
import * as z from 'zod';
import { volumeDirectory } from './image/paths.js';
import type { RecordKind } from './server-records.js';
import { asSuperuser, sessionOptions } from './sql.js';
import { orUndefined } from '../lib/errors.js';

/** In `cluster/` of the volume. */
const files = {
  superuser_password: 'superuser.password',
  replication_password: 'replication.password',
  application_password: 'application.password',
  raft_key: 'raft.key',
} as const;

export type SecretField = keyof typeof files;

const history = z.object({
  /** Every password that the role has had or is about to get, the newest first. */
  app: z.array(z.string()),
  postgres: z.array(z.string()),
  /** From the archive that the cluster was restored from: those of declared roles, or what they are derived from. */
  others: z.array(z.string()),
});

export type PasswordHistory = z.infer<typeof history>;

/** A cluster whose passwords never changed does not have it. */
export const passwordHistory: RecordKind<PasswordHistory> = { name: 'passwords', schema: history };

/** The roles whose passwords are stored, and can be rotated. */
export const passwordFields = { app: 'application_password', postgres: 'superuser_password' } as const;

export type StoredRole = keyof typeof passwordFields;

export interface HeldFile {
  /** Never empty. */
  readonly lines: readonly string[];
  /** False if its checksum is wrong: it is damaged, or was changed by hand. */
  readonly isIntact: boolean;
}

export interface HeldSecrets {
  readonly container: string;
  readonly formation: 'none' | 'token' | 'consumed';
  /** Its group has had a primary. */
  readonly isEstablished: boolean;
  readonly members: readonly number[];
  readonly files: Readonly<Partial<Record<SecretField, HeldFile>>>;
  readonly history: (PasswordHistory & { readonly revision: number }) | undefined;
  /** By role. Undefined if PostgreSQL did not answer. */
  readonly verifiers: Readonly<Record<string, string>> | undefined;
  readonly isPrimary: boolean;
}

const recordFile = `records/${passwordHistory.name}.json`;
const read = [...Object.values(files).flatMap((name) => [name, `${name}.damaged`]), 'checks', recordFile];

// The token comes before the name to which it is renamed, so that one of them is seen.
const script = `cd "$1" || exit
for mark in formation.token formation.consumed established; do ! test -e "pgraft/$mark" || echo "$mark"; done
for file in pgraft/members ${read.map((name) => `cluster/${name}`).join(' ')}; do
  ! test -f "$file" || echo "\${file#*/} $(base64 -w 0 <"$file") $(cksum <"$file")"
done
test "$4" = 0 ||
  echo "roles $(PGOPTIONS="$2" timeout "$4" ${asSuperuser.join(' ')} --no-align --tuples-only --command "$3" | base64 -w 0)"`;

const rolesQuery = `select pg_catalog.json_build_object('isStandby', pg_catalog.pg_is_in_recovery(),
    'verifiers', pg_catalog.json_object_agg(rolname, coalesce(rolpassword, '')))
  from pg_catalog.pg_authid where rolname in ('app', 'postgres', 'pgraft_replication')`;

const roles = z.object({ isStandby: z.boolean(), verifiers: z.record(z.string(), z.string()) });

/** For `docker exec`. @param verifiersWait seconds for PostgreSQL to give the verifiers; with 0 it is not asked */
export function secretsCommand(verifiersWait: number, volume = volumeDirectory): string[] {
  return ['sh', '-c', script, 'sh', volume, sessionOptions, rolesQuery, String(verifiersWait)];
}

/** @param output of secretsCommand() */
export function parseHeld(container: string, output: string): HeldSecrets {
  const found = new Map(
    output.split('\n').map((line) => {
      const [name = '', content = '', ...sum] = line.split(' ');
      return [name, { text: Buffer.from(content, 'base64').toString(), sum: sum.join(' ') }] as const;
    }),
  );
  const linesOf = (name: string) => (found.get(name)?.text ?? '').split(/\r?\n/).filter((line) => line !== '');
  // as images/server/node/volume/checksums.sh does, which trusts all files while this one is damaged
  const checks = linesOf('checks').every((line) => /^\d+ \d+ [a-z._]+$/.test(line)) ? linesOf('checks') : [];
  const fileOf = (name: string): HeldFile | undefined => {
    const sums = checks.filter((line) => line.endsWith(` ${name}`));
    const isIntact = sums.length === 0 || sums.includes(`${found.get(name)?.sum ?? ''} ${name}`);
    if (linesOf(name).length > 0) return { lines: linesOf(name), isIntact };
    const aside = linesOf(`${name}.damaged`);
    return aside.length > 0 ? { lines: aside, isIntact: false } : undefined;
  };
  const held = Object.entries(files).map(([field, name]) => [field, fileOf(name)] as const);
  const record = parseJson(z.object({ revision: z.int(), value: history }), found.get(recordFile)?.text);
  const answer = parseJson(roles, found.get('roles')?.text);
  const unconsumed = found.has('formation.token') ? 'token' : 'none';
  return {
    container,
    formation: found.has('formation.consumed') ? 'consumed' : unconsumed,
    isEstablished: found.has('established'),
    members: linesOf('members').flatMap((line) => /^\d+(?= )/.exec(line)?.map(Number) ?? []),
    files: Object.fromEntries(held.filter(([, file]) => file !== undefined)),
    history: record && { ...record.value, revision: record.revision },
    verifiers: answer?.verifiers,
    isPrimary: answer?.isStandby === false,
  };
}

function parseJson<T>(schema: z.ZodType<T>, text = ''): T | undefined {
  return orUndefined(() => schema.parse(JSON.parse(text)));
}
