/** Observes a cluster for the steps: one request to each server, and at the same time what only its ports and engines tell. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { isArchitectureChanged } from '../../access/architecture.js';
import { answeringObjects, type ClusterObjects, type Docker } from '../../access/docker.js';
import { allParts } from '../../access/image/volume-reading.js';
import { completed, observe } from '../../access/observation.js';
import { readProtection } from '../../access/protection.js';
import { readCluster } from '../../access/read.js';
import { servedCertificate } from '../../access/served-certificate.js';
import { primaryOf } from '../../access/view.js';
import { unlessInterrupted } from '../../lib/errors.js';
import { readSecrets, secretsPath } from '../../state/secrets.js';
import type { Fact, Seen } from '../shared/step.js';
import type { Sessions } from './sessions.js';

/** Milliseconds. A fact that misses its deadline is unknown, and the step that needs it asks again. */
const deadlines = { observation: 15_000, port: 5_000 };
/** Seconds. Without the verifiers, the secrets take another request, so a busy PostgreSQL is waited for. */
const verifiersWait = 2;

/**
 * @param before its listing and its other facts are kept. @default - the engines are asked, and other facts are unknown
 * @throws UnreachableError if no engine answers
 */
export async function look(
  { prefix, server }: HookCluster,
  facts: readonly Fact[],
  { docker, sessions }: { readonly docker: Docker; readonly sessions: Sessions },
  before?: Seen,
): Promise<Seen> {
  const objects = before?.objects ?? (await answeringObjects(prefix, docker));
  const parts = allParts.filter((part) => facts.includes(part));
  const [observation, ofSql, holders, certificates] = await Promise.all([
    observe(prefix, docker, { parts, objects, image: server.image, deadline: deadlines.observation, verifiersWait }),
    facts.includes('view') ? askSql(prefix, objects, sessions, facts.includes('architecture')) : {},
    facts.includes('holders') ? askHolders(prefix, docker) : {},
    facts.includes('certificates') ? askCertificates(objects, docker) : {},
  ]);
  return { ...before, ...completed(observation, before), ...ofSql, ...holders, ...certificates };
}

async function askSql(
  prefix: string,
  objects: ClusterObjects,
  sessions: Sessions,
  withArchitecture: boolean,
): Promise<Pick<Seen, 'view' | 'architecture'>> {
  // a first deploy has no password yet, and the observation is about to bring a new checkout the servers' one
  if (readSecrets(secretsPath(prefix)) === undefined) return { view: undefined, architecture: undefined };
  const live = await sessions.open();
  const view = await readCluster(live, { objects, askEntryPoint: false });
  const [{ sql }, endpoint] = [live, view && primaryOf(view)?.endpoint];
  if (!withArchitecture) return { view };
  if (sql === undefined || endpoint === undefined) return { view, architecture: undefined };
  const query = async (text: string) => sql.query(endpoint, text, { deadline: deadlines.port });
  const isChanged = await isArchitectureChanged(query).catch(unlessInterrupted);
  return { view, architecture: isChanged === undefined ? undefined : isChanged ? 'other' : 'same' };
}

async function askHolders(prefix: string, docker: Docker): Promise<Pick<Seen, 'holders'>> {
  return { holders: (await readProtection(prefix, docker).catch(unlessInterrupted))?.holders };
}

async function askCertificates(
  { containers, machines }: ClusterObjects,
  docker: Docker,
): Promise<Pick<Seen, 'certificates'>> {
  if (machines === undefined) return {};
  const shown = containers.map(async ({ container, postgres }) => {
    const asked = postgres && servedCertificate(docker.engineOf(container), postgres, deadlines.port);
    return [container, (await asked?.catch(unlessInterrupted))?.fingerprint256] as const;
  });
  return { certificates: new Map(await Promise.all(shown)) };
}
