/**
 * Decides what a cluster's secrets are, from what its servers and this checkout hold (decision 0036). Pure.
 *
 * A password is the one that fits the role's verifier on the primary, whoever has it. Otherwise the servers' files count,
 * and secrets.json only where it knows more than they do.
 */
import { UserError } from '../lib/errors.js';
import { generateSecrets, isPlaceholder, isRaftKey, placeholder, raftKeys, type Secrets } from '../state/secrets.js';
import { fitsVerifier } from '../lib/verifier.js';
import {
  passwordFields,
  type HeldSecrets,
  type PasswordHistory,
  type SecretField,
  type StoredRole,
} from './held-secrets.js';

/** The cluster has formed, and nothing here has one of its secrets. */
export class SecretsLostError extends UserError {}

export interface ChosenSecrets {
  readonly secrets: Secrets;
  /** With the present passwords, and all that a server has in an intact file. */
  readonly history: PasswordHistory;
  /** The roles whose password in `secrets` fits the verifier on the primary. */
  readonly confirmed: readonly StoredRole[];
  /** Without those that have the secrets of another cluster. */
  readonly servers: readonly HeldSecrets[];
}

/** @returns undefined if no server has any secret @throws SecretsLostError */
export function chooseSecrets(all: readonly HeldSecrets[], folder: Secrets | undefined): ChosenSecrets | undefined {
  const holders = all.filter(({ files }) => Object.keys(files).length > 0);
  if (holders.length === 0) return undefined;
  // a server that has never joined may have got outdated secrets
  const joined = holders.filter(({ formation }) => formation === 'consumed');
  const sources = joined.length > 0 ? joined : holders;
  const own = folder !== undefined && isOfCluster(sources, folder) ? folder : undefined;
  // the first server consumes its token before the others have data, and only the folder knows that it is that early
  const formed =
    own === undefined
      ? sources.some(({ formation }) => formation !== 'token')
      : own.formed || sources.some(({ isEstablished }) => isEstablished);
  const fallback = own ?? (formed ? undefined : generateSecrets());
  const replication_password = chooseReplication(sources, fallback) ?? lost('the replication password');
  const keys = chooseKeys(sources, fallback) ?? lost('the Raft key');
  const servers = all.filter((server) => isOfCluster([server], { replication_password, ...keys }));
  const app = choosePassword('app', servers, { folder, own, fallback });
  const postgres = choosePassword('postgres', servers, { folder, own, fallback });
  const members = servers.find(({ isPrimary, members }) => formed && isPrimary && members.length > 0)?.members;
  return {
    secrets: {
      superuser_password: postgres.password,
      replication_password,
      application_password: app.password,
      ...keys,
      // a formed cluster has used its token up
      formation_token: (fallback ?? generateSecrets()).formation_token,
      formed,
      members: members?.toSorted((one, other) => one - other) ?? own?.members ?? [],
    },
    history: { app: app.history, postgres: postgres.history, others: [...new Set(recorded(servers, 'others'))] },
    confirmed: [
      ...(app.isConfirmed ? (['app'] as const) : []),
      ...(postgres.isConfirmed ? (['postgres'] as const) : []),
    ],
    servers,
  };
}

function lost(what: string): never {
  throw new SecretsLostError(
    `no running server has ${what}, and a new one is never made for a cluster that has formed; start the other servers, or ` +
      "put back this cluster's secrets.json, then run this again",
  );
}

type Keys = Pick<Secrets, 'raft_key' | 'next_raft_key' | 'former_raft_key' | 'is_key_order_unknown'>;

/** A restored cluster has the passwords of app and postgres of the lost one, so those prove nothing. */
function isOfCluster(servers: readonly HeldSecrets[], secrets: Keys & Pick<Secrets, 'replication_password'>): boolean {
  const marks = servers.flatMap(({ files }) =>
    [files.replication_password, files.raft_key].flatMap((one) => one ?? []),
  );
  const own = [secrets.replication_password, ...raftKeys(secrets)];
  return marks.length === 0 || marks.some(({ lines }) => lines.some((line) => own.includes(line)));
}

/** The primary sets this role's password from its own file, so a verifier does not outvote an intact copy. */
function chooseReplication(servers: readonly HeldSecrets[], fallback: Secrets | undefined): string | undefined {
  const [intact, damaged] = [
    copies(servers, 'replication_password', true),
    copies(servers, 'replication_password', false),
  ];
  const candidates = intact.length > 0 ? intact : [...(fallback ? [fallback.replication_password] : []), ...damaged];
  return (
    fitting(
      candidates,
      'pgraft_replication',
      servers.filter(({ isPrimary }) => isPrimary),
    ) ?? candidates[0]
  );
}

/** Servers are at most one step of a rotation apart, so one key is known to all. A new server has to use that one. */
function chooseKeys(servers: readonly HeldSecrets[], fallback: Secrets | undefined): Keys | undefined {
  const files = servers.flatMap(({ files }) => files.raft_key ?? []).filter(({ lines }) => lines.every(isRaftKey));
  const intact = files.filter(({ isIntact }) => isIntact);
  if (intact.length === 0 && fallback !== undefined) return keysOf(fallback);
  // the folder breaks a tie
  const rank = (list: readonly string[]) => (list.includes(fallback?.raft_key ?? '') ? 0 : 1);
  const lists = (intact.length > 0 ? intact : files)
    .map(({ lines }) => lines)
    .sort((one, other) => rank(one) - rank(other));
  const [key] = byFrequency([...lists.flatMap((list) => list.slice(0, 1)), ...lists.flatMap((list) => list.slice(1))]);
  if (key === undefined) return undefined;
  const agreeing = lists.filter((list) => list.includes(key));
  // only the checkout that began a rotation knows which key is the new one
  const isAsRemembered = (keys: readonly string[]) =>
    agreeing.every((list) => list.includes(keys[0] ?? '') && list.every((one) => keys.includes(one)));
  if (fallback !== undefined && isAsRemembered(raftKeys(fallback))) return keysOf(fallback);
  const other = agreeing.flat().find((one) => one !== key);
  return { raft_key: key, ...(other !== undefined && { former_raft_key: other, is_key_order_unknown: true }) };
}

function keysOf({ raft_key, next_raft_key, former_raft_key, is_key_order_unknown }: Secrets): Keys {
  return { raft_key, next_raft_key, former_raft_key, is_key_order_unknown };
}

interface Local {
  readonly folder: Secrets | undefined;
  /** `folder` if it is of this cluster. */
  readonly own: Secrets | undefined;
  /** `own`, or new secrets for a cluster that has not formed. */
  readonly fallback: Secrets | undefined;
}

function choosePassword(role: StoredRole, servers: readonly HeldSecrets[], local: Local) {
  const field = passwordFields[role];
  const [intact, damaged] = [copies(servers, field, true), copies(servers, field, false)];
  const known = [...new Set([...recorded(servers, role), ...intact])];
  // a file is written only after its password has taken effect, so the newest in any file is the best guess
  const filed = known.filter((password) => intact.includes(password));
  const candidates = [...filed, ...known, ...(local.folder ? [local.folder[field]] : []), ...damaged];
  const confirmed = fitting(
    candidates,
    role,
    servers.filter(({ isPrimary }) => isPrimary),
  );
  // the lost cluster's folder may have what its archive lacked, and only a primary can tell
  const isOpen = filed.length > 0 && filed.every(isPlaceholder) && !servers.some(({ isPrimary }) => isPrimary);
  const own = (isOpen ? local.folder : local.own)?.[field];
  // it was put there by hand, and may be the only copy
  const onlyHere = own === undefined || isPlaceholder(own) || known.includes(own) ? undefined : own;
  const password =
    confirmed ??
    onlyHere ??
    fitting(candidates, role, servers) ??
    filed.find((one) => !isPlaceholder(one)) ??
    filed[0] ??
    local.fallback?.[field] ??
    damaged[0] ??
    placeholder();
  const history = confirmed === undefined ? known : [...new Set([confirmed, ...known])];
  return { password, history, isConfirmed: confirmed !== undefined };
}

/** From the newest record first. */
function recorded(servers: readonly HeldSecrets[], list: keyof PasswordHistory): string[] {
  const records = servers.flatMap(({ history }) => history ?? []).sort((one, other) => other.revision - one.revision);
  return records.flatMap((record) => record[list]);
}

/** The different passwords in the servers' files, the most frequent first. */
function copies(servers: readonly HeldSecrets[], field: SecretField, isIntact: boolean): string[] {
  const files = servers.flatMap(({ files }) => files[field] ?? []).filter((file) => file.isIntact === isIntact);
  return byFrequency(files.flatMap(({ lines }) => lines.slice(0, 1))).filter((line) => !/[\p{Cc}\uFFFD]/u.test(line));
}

function fitting(candidates: readonly string[], role: string, servers: readonly HeldSecrets[]): string | undefined {
  const verifiers = [...new Set(servers.flatMap(({ verifiers }) => verifiers?.[role] ?? []))];
  return candidates.find((password) => verifiers.some((verifier) => fitsVerifier(password, verifier)));
}

/** Each value once. Equally frequent ones keep their order. */
function byFrequency(values: readonly string[]): string[] {
  const count = (value: string) => values.filter((one) => one === value).length;
  return [...new Set(values)].sort((one, other) => count(other) - count(one));
}
