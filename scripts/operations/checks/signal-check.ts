/** The rule that the containers on each machine may send signals. A machine that cannot be tested refuses nothing. */
import { isActive } from '../../../cluster/hosts.js';
import type { Engine } from '../../access/engine.js';
import { activeEngines } from '../../access/engines.js';
import { deniedSignalsText, signalsAfterExec, trySignals, type Signals } from '../../access/signals.js';
import { requestedRestore } from '../backups/pending-restore.js';
import { versionChangeIn } from '../upgrade/check.js';
import type { PendingDeploy, Survey } from './pending-deploy.js';
import { hasRestoredData } from './trial.js';
import { allOf, type RuleFindings } from './walk-rules.js';

type Known = Pick<Survey, 'cluster' | 'docker' | 'seen' | 'isBuilt'>;

/** Of the active machines. While the image is not built, a machine is missing unless one of its servers has answered. */
export async function findSignals(known: Known): Promise<Map<Engine, Signals>> {
  const found = activeEngines(known.docker).engines.map(async (engine) => {
    const signals = await signalsOn(engine, known);
    return signals === undefined ? [] : [[engine, signals] as const];
  });
  return new Map((await Promise.all(found)).flat());
}

/** The observation has tested `docker exec`. A container is started only where the deploy creates one, or that test has not passed. */
async function signalsOn(engine: Engine, { cluster, docker, seen, isBuilt }: Known): Promise<Signals | undefined> {
  const isHere = ({ volume }: { readonly volume: string }) => docker.engineOf(volume) === engine;
  const answers = seen.servers
    .filter(isHere)
    .flatMap(({ fromContainer: { signal } }) => (signal.known ? signalsAfterExec(signal.stdout) : []));
  const observed = answers.find(({ kind }) => kind === 'denied') ?? answers.find(({ kind }) => kind === 'allowed');
  const keepsContainers = cluster.nodes
    .filter(isHere)
    .every(({ id }) =>
      seen.objects.containers.some((one) => one.node === id && one.definition === cluster.definitions[id]),
    );
  if (!isBuilt || (observed?.kind === 'allowed' && keepsContainers)) return observed;
  const tried = await trySignals(engine, cluster.server.image);
  if (tried.kind === 'denied' || observed === undefined) return tried;
  return observed;
}

export async function checkSignals(deploy: PendingDeploy): Promise<RuleFindings> {
  const found = [...(await deploy.signals())].map(async ([engine, signals]): Promise<RuleFindings> => {
    if (signals.kind === 'allowed') return {};
    if (signals.kind === 'unknown')
      return { unchecked: [`Whether the containers of ${engine.name} may send signals: ${signals.problem}.`] };
    const text = deniedSignalsText(engine, signals.scope);
    if (await goesOn(deploy, engine, signals.scope)) return { remarks: [text] };
    const isMember = deploy.ends.some((end) => end.engine === engine && !end.isNew);
    return { refusals: [isMember ? `${text}; to give the machine up instead, mark it with state: 'leaving'` : text] };
  });
  return allOf(await Promise.all(found));
}

/** A deploy that repairs the cluster goes on, unless it is sure to hang. */
async function goesOn(deploy: PendingDeploy, engine: Engine, scope: 'container' | 'exec'): Promise<boolean> {
  const { cluster, docker, seen, ends, isBuilt } = deploy;
  const isNew = ends.some((end) => end.engine === engine && end.isNew);
  const { upgrades, decision } = versionChangeIn(cluster, seen);
  if (upgrades || (scope === 'container' && (isNew || engine.machine === undefined))) return false;
  const removesMachine = cluster.machines?.every(isActive) === false;
  if (removesMachine || decision === 'finish' || requestedRestore(cluster) !== undefined) return true;
  // the new server may be the replacement of this very machine's
  const addsServer = cluster.nodes.some(({ id }) => !seen.objects.containers.some(({ node }) => node === id));
  if (addsServer && !isNew && seen.servers.length > 0) return true;
  return isBuilt && hasRestoredData(cluster, docker);
}
