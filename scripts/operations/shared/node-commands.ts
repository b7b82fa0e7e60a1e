/** Runs commands of `pgraft-node`, the entry point, in a server's container. */
import { withoutReportReplicas } from '../../../cluster/report-replicas.js';
import type { NodeSpec } from '../../../cluster/topology.js';
import { debounce, systemClock, type Clock } from '../../lib/clock.js';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { configureLines, type Secrets } from '../../state/secrets.js';
import { found, notYet, waitUntil, type WaitOptions } from '../../lib/wait.js';
import type { Docker } from '../../access/docker.js';
import { dockerOn } from '../../access/engine.js';
import type { Engines } from '../../access/engines.js';
import { askState, type NodeAnswer, type NodeState } from '../../access/node-state.js';
import type { Observation } from '../../access/observation.js';
import { ofNode, runIn, type NodeCommand } from '../../access/image/client.js';
import { sendTls } from './send-tls.js';

export interface SecretsToSend {
  readonly docker: Docker;
  readonly secrets: Secrets;
  /** Every declared server. */
  readonly nodes: readonly Pick<NodeSpec, 'id' | 'name' | 'raftAddress' | 'reportReplica'>[];
  /** Also sends the token that allows the group to form once. @default false */
  readonly form?: boolean;
}

const deadline = 20_000;

interface NodeCommandOptions {
  readonly docker: Docker;
  readonly input?: string;
  /** Ends the error message. @default - a pointer to the container's log */
  readonly fix?: string;
}

/** @throws UserError naming the container, the command and its error */
export async function runNodeCommand(
  container: string,
  command: NodeCommand,
  { docker, fix, input }: NodeCommandOptions,
): Promise<void> {
  const { ok, problem } = await runIn(docker, container, ofNode(...command), { input, deadline });
  if (!ok) throw refusalOf(container, command, `${problem}; ${fix ?? seeLogs(container, docker)}`);
}

function refusalOf(container: string, command: NodeCommand, why: string): UserError {
  return new UserError(`${container}, ${ofNode(...command).words.join(' ')}: ${why}`);
}

/** Advice that points to a container's log, on whichever machine it is. */
export function seeLogs(container: string, { engineOf }: Engines): string {
  return `see ${dockerOn(engineOf(container))} logs ${container}`;
}

/** Waits until the entry point of a new container answers. */
export async function waitForState(container: string, docker: Docker, options: WaitOptions): Promise<NodeState> {
  const probe = async () => {
    const answer = await askState(docker, container, 5_000);
    return answer.asked ? found(answer.state) : notYet(answer.problem);
  };
  return waitUntil(`${container} to answer`, probe, { every: 100, ...options });
}

/** waitForState() for up to a minute. */
export async function awaitAnswer(container: string, docker: Docker): Promise<NodeState> {
  return waitForState(container, docker, { deadline: 60_000, fix: seeLogs(container, docker), clock: systemClock });
}

/**
 * Provisions a new or emptied server. In a formed cluster it then clones the data by itself.
 *
 * @throws UserError naming the container and its error
 */
export async function sendSecrets(container: string, { docker, secrets, nodes, form = false }: SecretsToSend) {
  const configure = async (input: string): Promise<void> => {
    const { ok, problem, code } = await runIn(docker, container, ofNode('configure'), { input, deadline });
    if (ok) return;
    // It was away during a rotation, and spreadPasswords() updates that file. The other secrets tell a foreign volume.
    const field = code === 'other-app-password' ? 'application' : code === 'other-superuser-password' && 'superuser';
    const rest = field === false ? input : input.replace(new RegExp(`^${field}_password=.*\n`, 'm'), '');
    if (form || rest === input) throw refusalOf(container, ['configure'], `${problem}; ${seeLogs(container, docker)}`);
    return configure(rest);
  };
  await sendTls(container, docker);
  // a group is formed with every listed server as a voter; later the list only leads to the primary
  const initialCluster = initialClusterOf(form ? withoutReportReplicas(nodes) : nodes);
  await configure(configureLines(secrets, { initialCluster, form }));
}

/** A server's position in the list is its id, so the place of an absent id is empty. */
export function initialClusterOf(nodes: SecretsToSend['nodes']): string {
  const places = Array.from({ length: Math.max(0, ...nodes.map(({ id }) => id)) }, (_, index) =>
    nodes.find(({ id }) => id === index + 1),
  );
  return places.map((node) => (node === undefined ? '' : `${node.name}=${node.raftAddress}`)).join(',');
}

/**
 * Sends the settings that need no restart. The server stores them, and reloads if it is running.
 *
 * @throws UserError with PostgreSQL's error; the server keeps its previous settings
 */
export async function sendSettings(
  container: string,
  { docker, reloadable }: { readonly docker: Docker; readonly reloadable: string },
): Promise<void> {
  const input = reloadable === '' ? '' : `${reloadable}\n`;
  const { ok, cause } = await runIn(docker, container, ofNode('settings'), { input, deadline });
  if (!ok) throw new UserError(`${container}, settings of PostgreSQL: ${cause}`);
}

/** The declared servers for which sendSettings() would change something, or may. Pure. */
export function lackingSettings(
  { nodes, reloadable }: { readonly nodes: readonly Pick<NodeSpec, 'container'>[]; readonly reloadable: string },
  seen: Observation<'settings' | 'settingsCheck'>,
): string[] {
  const hasThem = (container: string) => {
    const parts = seen.servers.find((one) => one.container?.container === container)?.fromContainer;
    return parts?.settingsCheck.ok === true && parts.settings.ok && parts.settings.stdout.trimEnd() === reloadable;
  };
  return nodes.map(({ container }) => container).filter((container) => !hasThem(container));
}

/** Like sendSettings, but only reports a failure. The server may be broken, which a later health check explains. */
export async function offerSettings(
  container: string,
  { report, ...tools }: Parameters<typeof sendSettings>[1] & { readonly report: Report },
): Promise<void> {
  try {
    await sendSettings(container, tools);
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    report.note(error.message);
  }
}

/** Milliseconds of crash looping after which a server is not expected to recover. */
const crashing = 10_000;

/** @returns a function that takes each state of a server, and returns the reason once the server refuses to start */
export function openRefusalDetector(clock: Clock): (answer: NodeAnswer | undefined) => string | undefined {
  const lasts = debounce(crashing, clock);
  return (answer) => {
    if (answer?.asked !== true) return undefined;
    const { phase, reason, message } = answer.state;
    if (phase === 'refused') return message;
    return lasts(reason === 'crashing') ? message : undefined;
  };
}
