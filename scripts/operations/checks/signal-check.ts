/** The rule that the containers on each machine may send signals. A machine that cannot be tested refuses nothing. */
import { isActive } from '../../../cluster/hosts.js';
import type { Engine } from '../../access/engine.js';
import { activeEngines } from '../../access/engines.js';
import { deniedSignalsText, signalsAfterExec, trySignals, type Signals } from '../../access/signals.js';
import { unlessRefusal } from '../../lib/errors.js';
import { isRestoreDue } from '../backups/pending-restore.js';
import { versionChangeIn } from '../upgrade/check.js';
import { isUpgradeUnsettled } from '../upgrade/decide.js';
import type { PendingDeploy, Survey } from './pending-deploy.js';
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

/** The hooks check again after they have settled an upgrade, and after a build, until which `exec` may hide `container`. */
async function goesOn(deploy: PendingDeploy, engine: Engine, scope: 'container' | 'exec'): Promise<boolean> {
  const { cluster, docker, seen, ends } = deploy;
  // PostgreSQL is down until that upgrade is finished or undone
  if (isUpgradeUnsettled(seen)) return true;
  if (versionChangeIn(cluster, seen).upgrades) return false;
  if (scope === 'exec') return true;
  if (engine.machine === undefined || ends.some((end) => end.engine === engine && end.isNew)) return false;
  return replacesWithoutRoll(deploy, engine) || (await isRestoreDue(cluster, docker).catch(unlessRefusal)) === true;
}

/** A roll could hand the leadership to the server on `engine`, which would never be promoted. */
function replacesWithoutRoll({ cluster, docker, seen }: PendingDeploy, engine: Engine): boolean {
  const containerOf = (id: number) => seen.objects.containers.find(({ node }) => node === id);
  const rolls = cluster.nodes.some(({ id, volume }) => {
    const present = containerOf(id);
    return (
      docker.engineOf(volume) === engine && present !== undefined && present.definition !== cluster.definitions[id]
    );
  });
  const removesMachine = cluster.machines?.every(isActive) === false;
  // the new server may be the replacement of this very machine's
  const addsServer = seen.servers.length > 0 && cluster.nodes.some(({ id }) => containerOf(id) === undefined);
  return !rolls && (removesMachine || addsServer);
}
