/**
 * A cluster's certificate and how far it uses TLS: as tls.json on this machine, and as the lines that its containers
 * read. The servers have the state that counts. The file is its copy, for new servers and for when all are lost.
 */
import { join } from 'node:path';
import * as z from 'zod';
import { hasText, readTextFile } from '../../base/text-file.mjs';
import { authorityFile } from '../../cluster/tls.js';
import { certificatesIn, firstIn, namesMissing, pemOf, someNameOf } from '../../cluster/certificates.js';
import { orUndefined, UserError } from '../lib/errors.js';
import { clusterDirectory, removePrivateFile, writePrivateFile } from '../lib/paths.js';

/**
 * The way from no TLS to nothing but TLS. Servers on neighbouring stages work together, so each stage has to reach all
 * of them before the next one does, in either direction.
 */
export const stages = [
  { links: 'off', clients: 'allow' },
  { links: 'accept', clients: 'allow' },
  { links: 'dial', clients: 'allow' },
  { links: 'require', clients: 'allow' },
  { links: 'require', clients: 'require' },
] as const;

const certificates = z.string().refine((pem) => orUndefined(() => certificatesIn(pem).length > 0) ?? false);

const schema = z.object({
  /** PEM, like the others. */
  authority: certificates,
  /** Absent for a certificate of the user's. */
  authorityKey: z.string().min(1).optional(),
  /** While the CA is changed: those of the certificates that some containers may still have. */
  formerAuthorities: certificates.optional(),
  /** With its intermediate certificates. */
  certificate: certificates,
  key: z.string().min(1),
  /** `off` keeps the CA, so that clients need no other one when TLS is turned on again. */
  links: z.enum(['off', 'accept', 'dial', 'require']),
  clients: z.enum(['allow', 'require']),
});

export type TlsState = Readonly<z.infer<typeof schema>>;

/** A certificate with its key and its CA. */
export type Identity = Pick<TlsState, 'authority' | 'authorityKey' | 'certificate' | 'key'>;

/** A CA of the cluster's own. */
export interface Authority {
  readonly authority: string;
  readonly authorityKey: string;
}

/** Undefined for a certificate of the user's. */
export function signerOf(identity: Identity | undefined): Authority | undefined {
  if (identity?.authorityKey === undefined) return undefined;
  return { authority: identity.authority, authorityKey: identity.authorityKey };
}

/** The index in `stages`. */
export function stageOf({ links, clients }: Pick<TlsState, 'links' | 'clients'>): number {
  if (links === 'require' && clients === 'require') return stages.length - 1;
  return stages.findIndex((stage) => stage.links === links);
}

/** Whether every server has the certificate, so that clients and companions can insist on it. */
export function isInForce(state: TlsState | undefined): state is TlsState {
  return state?.links === 'dial' || state?.links === 'require';
}

/** What a client has to trust. */
export function trustedBy({ authority, formerAuthorities = '' }: TlsState): string {
  return pemOf(certificatesIn(authority + formerAuthorities));
}

export function tlsPath(prefix: string): string {
  return join(clusterDirectory(prefix), stateFile);
}

/** The file that the printed URLs name. */
export function authorityPath(prefix: string): string {
  return join(clusterDirectory(prefix), authorityFile);
}

const stateFile = 'tls.json';

/** Undefined when there is no such file. @throws UserError when it is not what was written */
export function readTls(prefix: string): TlsState | undefined {
  const path = tlsPath(prefix);
  const fix = 'move it away and run the command again: it is then read from the servers';
  const text = readTextFile(path, (cause) => new UserError(`${path} is damaged (${cause}); ${fix}`));
  if (text === undefined) return undefined;
  try {
    const stored: unknown = JSON.parse(text);
    z.object({ version: z.literal(1) }).parse(stored);
    return schema.parse(stored);
  } catch {
    // neither zod's nor JSON's message is shown: both can quote a key
    throw new UserError(`${path} is damaged; ${fix}`);
  }
}

export function writeTls(prefix: string, state: TlsState): void {
  writeChanged(tlsPath(prefix), `${JSON.stringify({ version: 1, ...schema.parse(state) }, undefined, 2)}\n`);
  writeAuthority(prefix, state);
}

export function writeAuthority(prefix: string, state: TlsState): void {
  writeChanged(authorityPath(prefix), trustedBy(state));
}

/** Whether writeAuthority() would write nothing. */
export function hasAuthority(prefix: string, state: TlsState): boolean {
  return hasText(authorityPath(prefix), trustedBy(state));
}

function writeChanged(path: string, text: string): void {
  if (!hasText(path, text)) writePrivateFile(path, text);
}

/** @param directory the cluster's */
export function removeTls(directory: string): void {
  for (const name of [stateFile, authorityFile]) removePrivateFile(join(directory, name));
}

const base64 = (text: string) => Buffer.from(text).toString('base64');

/** The keys in each form in which output could have them. */
export function tlsSecrets(prefix: string): string[] {
  const body = (pem: string) => pem.split('\n').filter((line) => /^[\w+/=]{16,}$/.test(line));
  try {
    const { key, authorityKey } = readTls(prefix) ?? {};
    return [key, authorityKey].flatMap((pem) => (pem === undefined ? [] : [base64(pem), ...body(pem)]));
  } catch (error) {
    // the other secrets still have to be hidden
    if (error instanceof UserError) return [];
    throw error;
  }
}

/** The input of `pgraft-node tls`. It holds secrets: pass it only on standard input. */
export function serverLines({ certificate, key, authority, authorityKey, links, clients }: TlsState): string {
  if (links === 'off') return '';
  const encoded = encodedLines({ certificate, key, authority, authority_key: authorityKey });
  return `${encoded}links=${links}\nclients=${clients}\n`;
}

/** The reverse of serverLines(); undefined for any other text. */
export function readServerLines(text: string): TlsState | undefined {
  const value = (name: string) => new RegExp(`^${name}=(.+)$`, 'm').exec(text)?.[1];
  const pem = (name: string) => Buffer.from(value(name) ?? '', 'base64').toString();
  return schema.safeParse({
    ...{ certificate: pem('certificate'), key: pem('key'), authority: pem('authority') },
    ...(value('authority_key') !== undefined && { authorityKey: pem('authority_key') }),
    ...{ links: value('links'), clients: value('clients') },
  }).data;
}

/** The input of `pgraft-pooler tls`. It holds secrets, but not the CA's key. @param servers their hosts */
export function poolerLines(state: TlsState, servers: readonly string[] = []): string {
  if (!isInForce(state)) return '';
  const { certificate, key, clients } = state;
  const pems = encodedLines({ certificate, key, authority: trustedBy(state) });
  return `${pems}clients=${clients}\n${nameLine(state, servers)}`;
}

/** The input of `pgraft-exporter tls`. @param servers their hosts */
export function exporterLines(state: TlsState, servers: readonly string[] = []): string {
  return isInForce(state) ? `${encodedLines({ authority: trustedBy(state) })}${nameLine(state, servers)}` : '';
}

/** All servers share the certificate, so any of its names proves one. Older companions know no such line, and need none. */
function nameLine({ certificate, authorityKey }: TlsState, servers: readonly string[]): string {
  const leaf = firstIn(certificate);
  const name = authorityKey === undefined && namesMissing(leaf, servers).length > 0 ? someNameOf(leaf) : undefined;
  return name === undefined ? '' : `name=${name}\n`;
}

function encodedLines(pems: Readonly<Record<string, string | undefined>>): string {
  return Object.entries(pems)
    .map(([name, pem]) => (pem === undefined ? '' : `${name}=${base64(pem)}\n`))
    .join('');
}
