import { randomBytes } from 'node:crypto';
import { dirname, join, relative } from 'node:path';
import * as z from 'zod';
import { commandName } from '../../base/commands.mjs';
import { readTextFile } from '../../base/text-file.mjs';
import { projectEnvironment } from '../../cluster/settings/load.js';
import { readArchives } from './archives.js';
import { orUndefined, UserError } from '../lib/errors.js';
import { clusterDirectory, projectDirectory, removePrivateFile, writePrivateFile } from '../lib/paths.js';
import { removeClientFiles } from './client-files.js';
import { removeTls, tlsSecrets } from './tls-state.js';

/** As `pgraft-node raft-key` takes it. */
export function isRaftKey(text: string): boolean {
  return /^([0-9a-f]{2}){16,64}$/.test(text);
}

const raftKey = z.string().refine(isRaftKey);

const schema = z.strictObject({
  superuser_password: z.string().min(1),
  replication_password: z.string().min(1),
  application_password: z.string().min(1),
  /** The key with which servers authenticate to each other. */
  raft_key: raftKey,
  /** Set during a key rotation, while servers accept two keys: the incoming one or the outgoing one. */
  next_raft_key: raftKey.optional(),
  former_raft_key: raftKey.optional(),
  /** The two keys were read from the servers, so either may be the new one. */
  is_key_order_unknown: z.literal(true).optional(),
  /** Allows each server to form the Raft group once (R4); the same for all servers of one bootstrap. */
  formation_token: z.string().min(1),
  /** The Raft group has formed, so a server without data must never initialise a new cluster. */
  formed: z.boolean(),
  /** The ids of the last known members. */
  members: z.array(z.int()),
});

/** A cluster's secrets, and whether and with which members its Raft group has formed. */
export type Secrets = z.infer<typeof schema>;

/** The secrets file of cluster `prefix`; made by its bootstrap, removed with the cluster. */
export function secretsPath(prefix: string, directory = clusterDirectory(prefix)): string {
  return join(directory, 'secrets.json');
}

export function generateRaftKey(): string {
  return randomBytes(32).toString('hex');
}

/** The keys to send to a server, the active one first. There are two during a rotation. */
export function raftKeys({
  raft_key,
  next_raft_key,
  former_raft_key,
}: Pick<Secrets, 'raft_key' | 'next_raft_key' | 'former_raft_key'>): string[] {
  return [raft_key, next_raft_key ?? former_raft_key].filter((key) => key !== undefined);
}

export function randomPassword(): string {
  return randomBytes(32).toString('base64url');
}

/** New random secrets for a cluster that does not exist yet. */
export function generateSecrets(): Secrets {
  return {
    superuser_password: randomPassword(),
    replication_password: randomPassword(),
    application_password: randomPassword(),
    raft_key: generateRaftKey(),
    formation_token: randomPassword(),
    formed: false,
    members: [],
  };
}

/**
 * Stands for a password of restored data that is not known here. It is a value and no flag, so that a checkout that
 * reads the secrets from a server knows that too.
 */
export function placeholder(): string {
  return `unknown.${randomPassword()}`;
}

export function isPlaceholder(password: string): boolean {
  return /^unknown\.[\w-]{43}$/.test(password);
}

/** Cause and fix for a placeholder in place of the password of role app. */
export function unknownPassword(prefix: string): string {
  return (
    'the password of role app is not known here, because the archive that the cluster was restored from does not have it. ' +
    `It is still valid: put it into application_password of ${relative(process.cwd(), secretsPath(prefix))}`
  );
}

/** Cause and fix for a password of role app that was changed by hand, as by restoring a dump that includes roles. */
export function changedPassword(prefix: string): string {
  return (
    'the password of role app was changed, and no server knows the new one. ' +
    `Put it into application_password of ${relative(process.cwd(), secretsPath(prefix))}, ` +
    `or replace it with ${commandName('rotate-password', 'app')}`
  );
}

/**
 * The secrets in `path`, or undefined when there is no such file.
 *
 * @throws UserError when the file cannot be read or is not what was written
 */
export function readSecrets(path: string): Secrets | undefined {
  const damaged = (cause: string) =>
    new UserError(
      `${path} is damaged (${cause}); move it away and run the command again: the secrets are then read from a running server`,
    );
  const text = readTextFile(path, damaged);
  if (text === undefined) return undefined;
  try {
    return schema.parse(JSON.parse(text));
  } catch (error) {
    // neither zod's nor JSON's message is shown: both can quote the contents
    throw damaged(error instanceof z.ZodError ? 'fields are missing or malformed' : 'it is not readable JSON');
  }
}

/** All locally known secret values of cluster `prefix`, for redacting output. */
export function knownSecrets(prefix: string): string[] {
  return [...storedSecrets(prefix), ...givenSecrets()];
}

/** No file has the heartbeat's URL, nor the keys of a store before they have been used. */
function givenSecrets(): string[] {
  const variables = Object.entries(orUndefined(() => projectEnvironment(projectDirectory)) ?? process.env);
  const given = variables.filter(([name]) => /^PGRAFT_S3_(KEY|SECRET)$|_HEARTBEAT_URL$/.test(name));
  // a short placeholder would be found in ordinary words
  return given.map(([, value = '']) => value.trim()).filter(({ length }) => length >= 8);
}

function storedSecrets(prefix: string): string[] {
  try {
    const secrets = readSecrets(secretsPath(prefix));
    const ofBackups = readArchives(prefix).flatMap(({ encryption, s3 }) => [encryption, s3?.key, s3?.secret]);
    return [...Object.values(secrets ?? {}), ...ofBackups, ...tlsSecrets(prefix)].filter(
      (value) => typeof value === 'string',
    );
  } catch (error) {
    // the file could not be read, so none of its values can leak
    if (error instanceof UserError) return [];
    throw error;
  }
}

export function writeSecrets(path: string, secrets: Secrets): void {
  writePrivateFile(path, `${JSON.stringify(schema.parse(secrets), undefined, 2)}\n`);
}

/** With the certificate and the CA, which the next cluster of that name must not inherit. */
export function removeSecrets(path: string): void {
  removePrivateFile(path);
  removeTls(dirname(path));
  removeClientFiles(dirname(path));
}

/** The `key=value` input of `pgraft-node configure`. It holds secrets: pass it only on standard input. */
export function configureLines(secrets: Secrets, { initialCluster, form }: { initialCluster: string; form: boolean }) {
  const [raft_key = '', second_raft_key] = raftKeys(secrets);
  const lines = [
    `initial_cluster=${initialCluster}`,
    `raft_key=${raft_key}`,
    `superuser_password=${secrets.superuser_password}`,
    `replication_password=${secrets.replication_password}`,
    `application_password=${secrets.application_password}`,
  ];
  if (second_raft_key !== undefined) lines.push(`second_raft_key=${second_raft_key}`);
  if (form) lines.push(`formation_token=${secrets.formation_token}`);
  return `${lines.join('\n')}\n`;
}
