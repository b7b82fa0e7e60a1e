/** Removes a cluster and all its resources. Shared by npm run destroy and npx pgraft_cluster --destroy. */
import { commandName } from '../../../base/commands.mjs';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { refuseWhileAttached } from '../../lib/attached.js';
import { forgetRecord, forgetSettings, isDeployUnfinished } from '../../lib/deploy-record.js';
import { InterruptedError, UserError } from '../../lib/errors.js';
import { findUnmanaged, listed, removalCommands, type NamedObject } from '../../lib/guards.js';
import { withOperation } from '../../lib/operation.js';
import type { Progress } from '../../lib/progress.js';
import { refuseWhileProtected } from '../../lib/protection.js';
import { removeSecrets, secretsPath } from '../../lib/secrets.js';
import { $ } from '../../lib/shell.js';
import { expectOwnStates } from '../../lib/terraform-state.js';
import { findTerraform, runStacks } from '../../lib/terraform.js';
import { containersOf, openDocker } from '../../access/docker.js';
import { noteIn, progressIn } from './deploy-lines.js';
import { removeLeftovers } from './sweep.js';
import { whyUnreachable } from '../../access/engines.js';

export type RemovedObject = Pick<NamedObject, 'kind' | 'name'>;

export interface TakeDownOptions {
  /** Confirms the removal of the objects found. @default - no confirmation is needed */
  readonly confirmed?: (found: readonly RemovedObject[]) => Promise<boolean>;
  readonly progress: Progress;
}

/**
 * @returns the removed objects; undefined when the removal was not confirmed
 * @throws UserError when the cluster is protected, or any object is left; InterruptedError
 */
export async function takeDown(
  settings: ClusterSettings,
  { confirmed, progress }: TakeDownOptions,
): Promise<readonly RemovedObject[] | undefined> {
  const program = await findTerraform($);
  const docker = openDocker();
  const before = await objectsOf(settings.prefix);
  await refuseWhileProtected(settings, docker);
  await refuseWhileAttached(settings.prefix, docker);
  if (confirmed !== undefined && !(await confirmed(before))) return undefined;
  return withOperation(settings.prefix, commandName('destroy'), async () =>
    remove(settings, program, before, progress),
  );
}

async function remove(
  settings: ClusterSettings,
  program: string,
  before: readonly RemovedObject[],
  progress: Progress,
): Promise<readonly RemovedObject[]> {
  const docker = openDocker();
  await expectOwnStates(settings.prefix);
  // read it now: the Teardown hook changes the record
  const unfinished = isDeployUnfinished(settings.prefix);
  const output = (line: string) => {
    const note = noteIn(line);
    if (note !== undefined) progress.print(note);
    const detail = progressIn(line);
    if (detail !== undefined) progress.detail(detail);
  };
  const { status, interruptedBy, cause, log } = await runStacks('destroy', settings, program, output);
  let left = await objectsOf(settings.prefix);
  const rest = left.length === 0 ? 'nothing is left in Docker' : `still there: ${listed(left)}`;
  if (status !== 0 && interruptedBy !== undefined) {
    throw new InterruptedError(
      interruptedBy,
      `interrupted: ${rest}; run ${commandName('destroy')} again, it removes the rest`,
    );
  }
  if (status !== 0) {
    const why = (await whyUnreachable(docker)) ?? cause;
    throw new UserError(`${why}\n${rest}; run it again. The full Terraform output is in ${log}`);
  }
  if (left.length > 0 && unfinished) {
    await removeLeftovers(await findUnmanaged(settings.prefix, docker), ['container', 'volume', 'network'], docker);
    left = await objectsOf(settings.prefix);
  }
  if (left.length > 0) {
    throw new UserError(
      `Terraform did not know of these, and they are still there: ${listed(left)}; if they may go with all their data, run: ` +
        removalCommands(left).join(' && '),
    );
  }
  removeSecrets(secretsPath(settings.prefix));
  forgetSettings(settings.prefix);
  forgetRecord(settings.prefix);
  return before;
}

/** Everything that carries the cluster's label. */
export async function objectsOf(prefix: string): Promise<RemovedObject[]> {
  const objects = await openDocker().objects(prefix);
  return [
    ...containersOf(objects).map(({ container }) => ({ kind: 'container', name: container }) as const),
    ...objects.volumes.map((name) => ({ kind: 'volume', name }) as const),
    ...objects.networks.map((name) => ({ kind: 'network', name }) as const),
  ];
}
