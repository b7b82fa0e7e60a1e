/** TLS as declared: the names that the cluster's one certificate must have, and whether plaintext is refused. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { projectDirectory } from '../base/directories.mjs';
import { fileProblem } from '../base/file-problem.mjs';
import { publishedEndpoint } from './endpoints.js';
import { SettingsError } from './settings/checks.js';
import type { ClusterSettings } from './settings/schema.js';
import type { TlsSettings } from './settings/tls.js';
import { containerName, maximumNodes, peerEndpoint, type ClusterTopology } from './topology.js';

/** The CA's certificate, in the cluster's directory and in the credentials volume. */
export const authorityFile = 'ca.crt';

/** Where the URLs for containers expect the credentials volume: they have to name the CA by its path. */
export const credentialsDirectory = '/run/db';

export interface DeclaredTls extends Omit<TlsSettings, 'names'> {
  /** Every name and address that the certificate must have, sorted. */
  readonly names: readonly string[];
  /** Clients without TLS are refused. */
  readonly required: boolean;
  /** The hashes of `ca` and `certificate`, so that a renewed file changes the plan. @default - the cluster issues them */
  readonly files?: string | undefined;
}

/**
 * Undefined without TLS.
 *
 * @throws SettingsError when a file of the user's cannot be read
 */
export function declaredTls(settings: ClusterSettings, topology: ClusterTopology): DeclaredTls | undefined {
  const isSpread = settings.hosts !== undefined;
  const { tls = isSpread ? {} : undefined, requireTls = isSpread } = settings;
  if (tls === undefined) return undefined;
  const { names: further = [], certificate, key, ca } = tls;
  const named = (names: readonly string[]) => [...new Set([...names, ...further].map((name) => name.toLowerCase()))];
  if (certificate === undefined || key === undefined || ca === undefined)
    return { names: named([...printedNames(topology), ...possibleNames(topology)]).sort(), required: requireTls };
  // without the key, which a plan must not need; a new one has a new certificate
  const files = [readTlsFile('ca', ca), readTlsFile('certificate', certificate)].map(hashOfCertificates).join(' ');
  return {
    names: named(printedNames(topology)).sort(),
    required: requireTls,
    certificate,
    key,
    ca,
    files,
  };
}

/** The hosts in the URLs that the commands print and the credentials hold. */
function printedNames({ prefix, bindAddress, nodes, machines, poolers }: ClusterTopology): string[] {
  const isPublished = machines === undefined || poolers !== undefined;
  return [
    ...(isPublished ? [publishedEndpoint(bindAddress, 0).host] : []),
    ...nodes.map((node) => peerEndpoint(node).host),
    ...(poolers === undefined ? [] : poolerNames(prefix)),
  ];
}

/** So that neither a new server nor the poolers need another certificate, and a leaving server keeps its clients. */
function possibleNames({ prefix, alias, bindAddress, machines = [] }: ClusterTopology): string[] {
  return [
    ...['localhost', '127.0.0.1', '::1', publishedEndpoint(bindAddress, 0).host, alias],
    ...Array.from({ length: maximumNodes }, (_, index) => containerName(prefix, index + 1)),
    ...poolerNames(prefix).flatMap((name) => [name, ...machines.map(({ id }) => `${name}-${id}`)]),
    ...machines.map(({ address }) => address),
  ];
}

/** With `hosts`, each machine's poolers have these as aliases. */
function poolerNames(prefix: string): string[] {
  return [`${prefix}-rw`, `${prefix}-ro`];
}

/**
 * @param path absolute, or relative to the project's directory
 * @throws SettingsError naming the field and the path
 */
export function readTlsFile(field: 'certificate' | 'key' | 'ca', path: string): string {
  const absolute = resolve(projectDirectory, path);
  try {
    return readFileSync(absolute, 'utf8');
  } catch (error) {
    const { code = 'error' } = error as NodeJS.ErrnoException;
    const cause = fileProblem(error) ?? `${absolute} cannot be read (${code}); write the path of a PEM file`;
    throw new SettingsError([`tls "${field}" = ${JSON.stringify(path)}: ${cause}`]);
  }
}

/** What the state remembers of TLS, as a trigger of the hook Join. */
export interface TlsTrigger {
  readonly required: boolean;
  /** A hash of the user's CA, or `cluster`. */
  readonly authority: string;
  /** A hash of the user's certificate, or of the names that the cluster issues one for. */
  readonly certificate: string;
}

export function tlsTrigger({ required, names, files }: DeclaredTls): string {
  return `${required ? 'required' : 'offered'} ${files ?? `cluster ${shortHash(names.join())}`}`;
}

/** The reverse of tlsTrigger(); undefined without TLS. */
export function readTlsTrigger(trigger: unknown): TlsTrigger | undefined {
  if (typeof trigger !== 'string') return undefined;
  const [clients, authority = '', certificate = ''] = trigger.split(' ');
  return { required: clients === 'required', authority, certificate };
}

/** Of the certificates as OpenSSL writes them, so that line ends and comments change no plan. */
function hashOfCertificates(pem: string): string {
  const blocks = [...pem.matchAll(/(-----BEGIN CERTIFICATE-----)([^-]*)(-----END CERTIFICATE-----)/g)];
  const lines = blocks.flatMap(([, begin, body = '', end]) => [
    begin,
    ...(body.replaceAll(/\s/g, '').match(/.{1,64}/g) ?? []),
    end,
  ]);
  return shortHash(`${lines.join('\n')}\n`);
}

function shortHash(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 12);
}
