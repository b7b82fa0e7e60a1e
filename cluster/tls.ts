/** TLS as declared: the names that the cluster's one certificate must have, and whether plaintext is refused. */
import { createHash, type X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { projectDirectory } from '../base/directories.mjs';
import { fileProblem } from '../base/file-problem.mjs';
import { certificatesIn, namesMissing, rootOf } from './certificates.js';
import { namingOf, waysToPooler, waysToServer, type Naming } from './client-hosts.js';
import { isActive } from './hosts.js';
import { SettingsError } from './settings/checks.js';
import type { ClusterSettings } from './settings/schema.js';
import type { TlsSettings } from './settings/tls.js';
import { isDnsName } from './settings/types.js';
import { containerName, maximumNodes, type ClusterTopology } from './topology.js';

/** The CA's certificate, in the cluster's directory and in the credentials volume. */
export const authorityFile = 'ca.crt';

/** A role's client certificate and its key, wherever they are written. */
export const clientFiles = { certificate: 'client.crt', key: 'client.key' } as const;

/** Where the URLs for containers expect the credentials volume: they have to name the CA by its path. */
export const credentialsDirectory = '/run/db';

export interface DeclaredTls extends Omit<TlsSettings, 'names'> {
  /** Every name and address that the certificate must have, sorted. */
  readonly names: readonly string[];
  /** Clients without TLS are refused. */
  readonly required: boolean;
  /** The hashes of `ca` and `certificate`, so that a renewed file changes the plan. @default - the cluster issues them */
  readonly files?: string | undefined;
  /** The first host name of `tls.names`. */
  readonly clusterName?: string | undefined;
  /** The addresses and container names that the user's certificate lacks, so that URLs use DNS names. @default - none */
  readonly lacks?: readonly string[] | undefined;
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
  const all = (names: readonly string[]) =>
    [...new Set([...names, ...further].map((name) => name.toLowerCase()))].sort();
  const clusterName = further.find(isDnsName)?.toLowerCase();
  const common = { required: requireTls, ...(clusterName !== undefined && { clusterName }) };
  if (certificate === undefined || key === undefined)
    return { names: all([...printedNames(topology, namingOf(common)), ...possibleNames(topology)]), ...common };
  // without the key, which a plan must not need; a new one has a new certificate
  const [authority, chain] = [ca && readTlsFile('ca', ca), readTlsFile('certificate', certificate)];
  const given = readableIn(chain);
  const files = [authority ?? rootOf(given)?.toString() ?? '', chain].map(hashOfCertificates).join(' ');
  const isLacking = (host: string) => given.length > 0 && given.every((one) => namesMissing(one, [host]).length > 0);
  const names = printedNames(topology, { has: (host) => !isLacking(host), clusterName });
  const lacks = ownHosts(topology).filter((host) => isLacking(host) && !names.includes(host));
  const machineNames = topology.machines?.filter(isActive).flatMap(({ name }) => name ?? []) ?? [];
  return {
    names: all([...names, ...machineNames]),
    ...common,
    certificate,
    key,
    ...(ca !== undefined && { ca }),
    files,
    ...(lacks.length > 0 && { lacks }),
  };
}

/** Those of `tls.names` that a certificate of the cluster's CA would not have anyway. */
export function furtherNames({ names }: Pick<DeclaredTls, 'names'>, topology: ClusterTopology): string[] {
  const own = [...ownHosts(topology), ...possibleNames(topology)];
  return names.filter((name) => !own.includes(name));
}

/** A deploy names what is wrong with the file. */
function readableIn(pem: string): X509Certificate[] {
  try {
    return certificatesIn(pem);
  } catch {
    return [];
  }
}

/** The hosts in the URLs that the commands print and the credentials hold. */
function printedNames(topology: ClusterTopology, naming: Naming): string[] {
  const { nodes, poolers = [] } = topology;
  const ways = [
    ...nodes.map((node) => waysToServer(topology, node, naming)),
    ...poolers.map((pooler) => waysToPooler(topology, pooler, 'pool', naming)),
  ];
  return ways.flatMap(({ outside, inside }) => [outside.host, inside.host]);
}

/** The same without any DNS name of the user's. */
function ownHosts(topology: ClusterTopology): string[] {
  const machines = topology.machines?.map((machine) => ({ ...machine, name: undefined }));
  return [...new Set(printedNames({ ...topology, machines }, namingOf(undefined)))].sort();
}

/** So that neither a new server nor the poolers need another certificate, and a leaving server keeps its clients. */
function possibleNames({ prefix, alias, machines = [] }: ClusterTopology): string[] {
  return [
    ...['localhost', '127.0.0.1', '::1', alias],
    ...Array.from({ length: maximumNodes }, (_, index) => containerName(prefix, index + 1)),
    ...poolerNames(prefix).flatMap((name) => [name, ...machines.map(({ id }) => `${name}-${id}`)]),
    ...machines.flatMap(({ address, name = [] }) => [address, name].flat()),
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
