/** Status of TLS: when the certificates expire, and whether each server and pooler shows one that clients accept. */
import type { X509Certificate } from 'node:crypto';
import { commandName } from '../../base/commands.mjs';
import { certificatesIn, dayOf, dueAt, firstIn, pathToRoot, validityOf } from '../../cluster/certificates.js';
import { messageOf } from '../lib/errors.js';
import { isInForce, trustedBy, type TlsState } from '../state/tls-state.js';
import type { ClusterObjects, Docker } from '../access/docker.js';
import { askEach, type ContainerAnswer } from '../access/observation.js';
import { servedCertificate } from '../access/served-certificate.js';
import { mayHaveTls, tlsOf } from '../access/server-tls.js';
import { acceptsPlaintext } from '../access/sql.js';
import type { ClusterView } from '../access/view.js';
import type { TlsView, Deviation } from '../access/view-details.js';

/** Milliseconds for each step. */
const deadline = 5_000;

/** A cluster with hosts always has TLS, so its servers are asked without waiting for their PostgreSQL. */
export async function askTlsOnHosts(docker: Docker, { containers }: ClusterObjects) {
  const running = containers.filter(({ status }) => status === 'running').map(({ container }) => container);
  return docker.machines && askEach(docker, running, 'tls', { deadline });
}

/** Undefined without TLS. @param given by askTlsOnHosts() */
export async function readTlsView(
  docker: Docker,
  { poolers = [] }: Pick<ClusterObjects, 'poolers'>,
  view: ClusterView,
  given?: readonly ContainerAnswer[],
): Promise<TlsView | undefined> {
  const servers = view.nodes.filter(({ postgres }) => postgres.accepting);
  const endpoints = servers.flatMap(({ endpoint }) => endpoint ?? []);
  if (!(await mayHaveTls(view.prefix, docker, endpoints))) return undefined;
  const names = servers.map(({ container }) => container);
  const answers =
    given?.filter(({ container }) => names.includes(container)) ?? (await askEach(docker, names, 'tls', { deadline }));
  const { state } = tlsOf(view.prefix, answers, docker.machines !== undefined);
  if (!isInForce(state)) return undefined;
  // one that does not work is reported as that
  const works = (name: string) => view.poolers?.some((one) => one.container === name && one.to.length > 0) === true;
  const asked = [
    ...servers,
    ...poolers.filter(({ container }) => works(container)).map((one) => ({ ...one, endpoint: one.postgres })),
  ].map(async ({ container, endpoint }): Promise<Deviation[]> => {
    if (endpoint === undefined) return [];
    try {
      const engine = docker.engineOf(container);
      const shows = judge(await servedCertificate(engine, endpoint, deadline), state, view);
      // a deploy passes over a stopped pooler. What the servers require is known from their own state
      const isToBeAsked = state.clients === 'require' && shows !== 'rejected' && works(container);
      if (isToBeAsked && (await acceptsPlaintext(engine, endpoint, deadline)))
        return [{ container, shows: 'optional' }];
      return shows === undefined ? [] : [{ container, shows }];
    } catch (error) {
      return [{ container, shows: 'unknown', problem: messageOf(error) }];
    }
  });
  const leaf = firstIn(state.certificate);
  const [authority] = (pathOf(leaf, state) ?? [])
    .slice(1)
    .sort((one, other) => validityOf(one).to - validityOf(other).to);
  const times = (of: (one: X509Certificate) => number) => ({
    certificate: new Date(of(leaf)).toISOString(),
    ...(authority !== undefined && { authority: new Date(of(authority)).toISOString() }),
  });
  return {
    required: state.clients === 'require',
    issuer: state.authorityKey === undefined ? 'user' : 'cluster',
    expires: times((one) => validityOf(one).to),
    due: times(dueAt),
    deviations: (await Promise.all(asked)).flat(),
  };
}

function pathOf(leaf: X509Certificate, state: TlsState): X509Certificate[] | undefined {
  return pathToRoot(leaf, certificatesIn(state.certificate), certificatesIn(trustedBy(state)));
}

function judge(served: X509Certificate | undefined, state: TlsState, { takenAt }: ClusterView) {
  if (served === undefined) return 'rejected';
  if (served.raw.equals(firstIn(state.certificate).raw)) return undefined;
  return pathOf(served, state) !== undefined && validityOf(served).to > Date.parse(takenAt) ? 'former' : 'rejected';
}

/** The TLS block of the status page. Pure. */
export function tlsLines({ required, issuer, expires }: TlsView): string[] {
  const day = (time: string) => dayOf(Date.parse(time));
  const authority = expires.authority === undefined ? '' : `, its CA until ${day(expires.authority)}`;
  return [
    `Clients     : ${required ? 'TLS is required' : 'TLS is offered; requireTls would refuse those without'}`,
    `Certificate : ${issuer === 'user' ? 'yours' : "the cluster's"}, valid until ${day(expires.certificate)}${authority}`,
  ];
}

/** What makes clients that verify the certificate fail now, or lets those without TLS in. Pure. */
export function tlsProblems(view: ClusterView): string[] {
  const showing = (what: Deviation['shows']) => (view.tls?.deviations ?? []).filter(({ shows }) => shows === what);
  return [
    ...expiries(view)
      .filter(({ left }) => left <= 0)
      .map(({ what, day, fix }) => `${what} expired on ${day}, and clients that verify it cannot connect; ${fix}`),
    ...showing('rejected').map(({ container }) => `${container} shows no certificate that clients accept; ${resend}`),
    ...showing('optional').map(
      ({ container }) => `${container} accepts clients without TLS, despite requireTls; run ${commandName('start')}`,
    ),
  ];
}

/** Pure. */
export function tlsRemarks(view: ClusterView): string[] {
  return [
    ...expiries(view)
      .filter(({ left, isDue }) => left > 0 && isDue)
      .map(({ what, day, fix }) => `${what} expires on ${day}, and clients that verify it fail from then on; ${fix}`),
    ...(view.tls?.deviations ?? []).flatMap(({ container, shows, problem = '' }) => {
      if (shows === 'unknown') return `${container}: could not check its TLS: ${problem}`;
      return shows === 'former' ? `${container} shows a former certificate; ${resend}` : [];
    }),
  ];
}

const resend = `${commandName('start')} sends it the cluster's`;

function expiries({ tls, takenAt }: ClusterView) {
  if (tls === undefined) return [];
  const kinds = [
    { kind: 'certificate', what: 'the TLS certificate', options: [] },
    { kind: 'authority', what: 'the CA of the TLS certificate', options: ['--new-ca'] },
  ] as const;
  const now = Date.parse(takenAt);
  return kinds.flatMap(({ kind, what, options }) => {
    const [time, due] = [tls.expires[kind], tls.due[kind]];
    if (time === undefined || due === undefined) return [];
    const own = `${commandName('rotate-tls', ...options)} replaces it`;
    const fix = tls.issuer === 'user' ? 'replace the files that tls names, then deploy' : own;
    return [{ what, fix, day: dayOf(Date.parse(time)), left: Date.parse(time) - now, isDue: Date.parse(due) <= now }];
  });
}
