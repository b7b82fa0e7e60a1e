/** Reads the certificate that the setting `tls` names, and tries it before any server gets it. */
import { createPrivateKey, type KeyObject, type X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { SettingsError } from '../../../cluster/settings/checks.js';
import { readTlsFile, type DeclaredTls } from '../../../cluster/tls.js';
import {
  certificatesIn,
  chainFrom,
  dayOf,
  namesMissing,
  pathToRoot,
  pemOf,
  rootOf,
  validityOf,
} from '../../../cluster/certificates.js';
import { readTls, serverLines, type Identity } from '../../state/tls-state.js';
import type { Docker } from '../../access/docker.js';
import { merged, type Findings } from '../../preflight/findings.js';
import { tryOnce } from '../shared/try-once.js';

type Field = 'certificate' | 'key' | 'ca';

/**
 * Undefined if the cluster issues its own.
 *
 * @param present what the servers have. It is returned if the files hold the same, even after its expiry: a deploy may
 *   have more urgent work, such as replacing a machine
 * @throws SettingsError naming the file, the cause and the fix
 */
export function usersIdentity(tls: DeclaredTls, present: Identity | undefined, now = Date.now()): Identity | undefined {
  const { certificate, key, ca, names } = tls;
  if (certificate === undefined || key === undefined) return undefined;
  const given = readCertificates('certificate', certificate);
  const trusted = ca === undefined ? [rootOf(given) ?? []].flat() : readCertificates('ca', ca);
  const leaf = given.find((one) => namesMissing(one, names).length === 0) ?? given.find((one) => !one.ca) ?? given[0];
  const chain = chainFrom(leaf, given);
  const missing = namesMissing(leaf, names);
  if (missing.length > 0) {
    const cause = `its subject alternative names lack ${missing.join(', ')}, by which clients reach the cluster`;
    const isPrivate = missing.some((name) => isIP(name) !== 0 || !name.includes('.'));
    const other = isPrivate
      ? '. For a public CA, put the DNS name of the cluster into tls.names; with hosts, also give each machine a name'
      : '';
    throw mistake('certificate', certificate, `${cause}; have it issued for ${names.join(', ')}${other}`);
  }
  // written anew, so that a key in one of these files goes no further
  const certificates = { certificate: pemOf(chain), authority: pemOf(trusted) };
  // earlier versions sent the chain in the file's order
  const isPresent = [certificates.certificate, pemOf(given)].some((text) => text === present?.certificate);
  if (isPresent && present?.authority === certificates.authority) return present;
  const path = pathToRoot(leaf, chain, trusted);
  if (path === undefined) {
    if (ca === undefined)
      throw mistake(
        'certificate',
        certificate,
        'it leads to no public root; add its intermediate certificates, or name its root in ca',
      );
    const fix = `put the intermediate certificates into ${certificate}, and the root into this file`;
    throw mistake('ca', ca, `it has no root certificate that vouches for ${certificate}; ${fix}`);
  }
  for (const one of path) {
    const { from, to } = validityOf(one);
    if (from <= now && now <= to) continue;
    const cause = `"${one.subject.replaceAll('\n', ', ')}" is valid only from ${dayOf(from)} to ${dayOf(to)}`;
    throw mistake('certificate', certificate, `${cause}, so clients would reject it; give one that is valid now`);
  }
  const privateKey = readKey(key);
  if (!leaf.checkPrivateKey(privateKey))
    throw mistake('key', key, `not the key of the server's certificate in ${certificate}; give that one's`);
  return { ...certificates, key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString() };
}

/**
 * Has PostgreSQL start with a new certificate of the user's, and logs in as the servers do. Changes nothing.
 *
 * @param isBuilt whether the image exists @throws UserError when Docker does not answer
 */
export async function tryTls(
  { prefix, tls, server }: HookCluster,
  { docker }: { readonly docker: Docker },
  isBuilt = true,
): Promise<Findings> {
  if (tls?.certificate === undefined) return merged();
  const present = readTls(prefix);
  let identity: Identity | undefined;
  try {
    identity = usersIdentity(tls, present);
  } catch (error) {
    if (error instanceof SettingsError) return merged({ refusals: error.mistakes });
    throw error;
  }
  if (identity === undefined || identity === present) return merged();
  if (!isBuilt)
    return merged({ unchecked: ['Whether PostgreSQL works with the certificate: the image is not built yet.'] });
  const trial = { image: server.image, command: ['try-tls'] as const, environment: server.environment };
  const input = serverLines({ ...identity, links: 'require', clients: 'require' });
  const { refusals, ...rest } = (await tryOnce(trial, input, docker.engines[0])) ?? merged();
  return merged(rest, { refusals: refusals.map((cause) => about('certificate', tls.certificate ?? '', cause)) });
}

function readCertificates(field: Field, path: string): [X509Certificate, ...X509Certificate[]] {
  const text = readTlsFile(field, path);
  try {
    const [first, ...others] = certificatesIn(text);
    if (first !== undefined) return [first, ...others];
  } catch {
    // the same advice fits
  }
  throw mistake(field, path, 'no readable certificate; give it in PEM format, from "-----BEGIN CERTIFICATE-----" on');
}

function readKey(path: string): KeyObject {
  const text = readTlsFile('key', path);
  try {
    // an empty passphrase keeps OpenSSL from asking for one at the terminal
    return createPrivateKey({ key: text, passphrase: '' });
  } catch {
    throw mistake('key', path, 'no readable private key; give it in PEM format, without a passphrase');
  }
}

function about(field: Field, path: string, cause: string): string {
  return `tls "${field}" = ${JSON.stringify(path)}: ${cause}`;
}

function mistake(field: Field, path: string, cause: string): SettingsError {
  return new SettingsError([about(field, path, cause)]);
}
