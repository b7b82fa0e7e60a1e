/** Reads X.509 certificates. Pure. */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { rootCertificates } from 'node:tls';
import { healthLimits } from './health-limits.js';

export const dayMs = 86_400_000;

/**
 * When the status begins to warn of the expiry, and a deploy renews a certificate of the cluster's CA: 60 days before, or
 * for the last quarter of a short life. ACME clients renew when a third is left.
 */
export function dueAt(certificate: X509Certificate): number {
  const { from, to } = validityOf(certificate);
  const { limit: days, lifePercent } = healthLimits.PgraftCertificateExpires;
  return to - Math.min(days * dayMs, ((to - from) * lifePercent) / 100);
}

/** The certificates in a PEM text, in their order. Other blocks are skipped. @throws Error when one is malformed */
export function certificatesIn(pem: string): X509Certificate[] {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? [];
  return blocks.map((block) => new X509Certificate(block));
}

export function pemOf(certificates: readonly X509Certificate[]): string {
  return [...new Set(certificates.map((certificate) => certificate.toString()))].join('');
}

/** The server's own certificate of a chain, or the first of a bundle. @throws Error when there is none */
export function firstIn(pem: string): X509Certificate {
  return new X509Certificate(pem);
}

/** The order in which a server sends its chain: `leaf`, then each one's issuer, then the others as they are. */
export function chainFrom(leaf: X509Certificate, all: readonly X509Certificate[]): X509Certificate[] {
  const others = all.filter((one) => one !== leaf);
  const issuer = others.find((one) => leaf.checkIssued(one));
  return [leaf, ...(issuer === undefined ? others : chainFrom(issuer, others))];
}

/** Milliseconds since 1970. */
export function validityOf({ validFrom, validTo }: X509Certificate): { from: number; to: number } {
  return { from: Date.parse(validFrom), to: Date.parse(validTo) };
}

/** `2027-03-01`, in UTC. */
export function dayOf(time: number): string {
  return new Date(time).toISOString().slice(0, 10);
}

/** The item whose certificate began last; the first of several. */
export function newestOf<T>(items: readonly T[], pem: (item: T) => string): T | undefined {
  const begin = (item: T) => validityOf(firstIn(pem(item))).from;
  return [...items].sort((one, other) => begin(other) - begin(one))[0];
}

/** The host names and IP addresses that a certificate of the cluster's CA was issued for. */
export function namesOf({ subjectAltName = '' }: X509Certificate): string[] {
  return subjectAltName.split(', ').flatMap((entry) => /^(?:DNS|IP Address):(.+)$/.exec(entry)?.[1] ?? []);
}

/** Those of `names` under which a client would reject the certificate. Most drivers ignore the common name. */
export function namesMissing(certificate: X509Certificate, names: readonly string[]): string[] {
  const match = (name: string) =>
    isIP(name) === 0 ? certificate.checkHost(name, { subject: 'never' }) : certificate.checkIP(name);
  return names.filter((name) => match(name) === undefined);
}

/**
 * The certificates from `leaf` to a root among `trusted`, by their signatures alone; undefined if there is no such path.
 *
 * @param others may serve as intermediate certificates, as may the trusted ones
 */
export function pathToRoot(
  leaf: X509Certificate,
  others: readonly X509Certificate[],
  trusted: readonly X509Certificate[],
): X509Certificate[] | undefined {
  // a renewed CA may still have its expired certificate beside it
  const latestFirst = [...trusted].sort((one, other) => validityOf(other).to - validityOf(one).to);
  const path = [leaf];
  for (let last = leaf; ;) {
    const isTrusted = trusted.some(({ raw }) => raw.equals(last.raw));
    if (isTrusted && last.issuer === last.subject) return path;
    const issuer = [...latestFirst, ...others].find(
      (one) => !path.includes(one) && last.checkIssued(one) && last.verify(one.publicKey),
    );
    if (issuer === undefined) return undefined;
    path.push(issuer);
    last = issuer;
  }
}

/**
 * The root of a chain that is given without one, as ACME clients deliver it; undefined if there is none.
 *
 * @param publicRoots as PEM. @default - Mozilla's, which come with Node.js
 */
export function rootOf(
  chain: readonly X509Certificate[],
  publicRoots: readonly string[] = rootCertificates,
): X509Certificate | undefined {
  const leaf = chain.find(({ ca }) => !ca) ?? chain[0];
  if (leaf === undefined) return undefined;
  const own = chain.filter(({ issuer, subject }) => issuer === subject);
  return (pathToRoot(leaf, chain, own) ?? pathToRoot(leaf, chain, publicRoots.map(firstIn)))?.at(-1);
}

/** A DNS name for which a client accepts `certificate`; undefined if it has only addresses. */
export function someNameOf(certificate: X509Certificate): string | undefined {
  const names = namesOf(certificate).filter((name) => isIP(name) === 0 && /^(\*\.)?[\w.-]+$/.test(name));
  // anybody may have a certificate of that CA for a name such as localhost
  return (names.find((name) => name.includes('.')) ?? names[0])?.replace('*', 'pgraft');
}
