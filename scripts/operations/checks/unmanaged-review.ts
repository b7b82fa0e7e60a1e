/** What the review says of objects that the state lacks, and that Terraform therefore takes for gone. */
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { hookAddress } from '../../../cluster/hooks.js';
import { openDocker } from '../../access/docker.js';
import type { ReviewInput } from '../../plan/situation.js';
import type { TerraformPlan } from '../../plan/terraform-plan.js';
import { listed, unmanagedObstacles } from '../../preflight/guards.js';
import { findUnmanagedIn, inTheWay, managedIn, unprovenText } from './unmanaged.js';

type Said = Pick<ReviewInput, 'changes' | 'refusals' | 'remarks' | 'warnings' | 'marked'>;

/** @returns what takes the place of `said` */
export async function reviewUnmanaged(cluster: HookCluster, plan: TerraformPlan, said: Said): Promise<Partial<Said>> {
  const { changes, refusals = [], remarks, warnings = [], marked } = said;
  // Guard's obstacles and the marker's blockers have said it
  const isGuarded = plan.resources.get(hookAddress('guard'))?.action === 'none';
  if (!isGuarded || changes.loss !== undefined || marked?.kind === 'refused') return {};
  const { own, unproven, foreign } = await findUnmanagedIn(cluster, managedIn(plan), openDocker());
  // a plan that was made without a refresh may create nothing in its place
  const created = [...plan.resources.values()].flatMap(({ action, after }) =>
    action === 'create' ? [after?.['name']] : [],
  );
  const blocking = inTheWay(cluster, unproven).filter(({ name }) => created.includes(name));
  const made = own.filter(({ kind }) => kind !== 'volume');
  const nodes = changes.nodes.map((node) =>
    node.action === 'restored' && [...made, ...blocking].some(({ name }) => name === node.container)
      ? { ...node, causes: [{ setting: 'the state lacks its container' }] }
      : node,
  );
  const unknown = cluster.ownStack === true ? [unprovenText(cluster.prefix, blocking)] : unmanagedObstacles(blocking);
  const result = {
    changes: { ...changes, nodes },
    ...(blocking.length > 0 && { refusals: [...refusals, ...(foreign === undefined ? unknown : [foreign])] }),
  };
  if (made.length === 0) return result;
  const remark =
    `The state lacks ${listed(made)}, which a deploy of this stack has made. ` +
    `${commandName('deploy')} adds that to the state, and then plans again.`;
  const undeclared = made
    .filter(({ kind }) => kind === 'container')
    .filter((one) => inTheWay(cluster, [one]).length === 0);
  if (undeclared.length === 0) return { ...result, remarks: [...remarks, remark] };
  const removal = `The code does not declare ${listed(undeclared)}, so the deploy then removes that, and a server's volume with it.`;
  // a plan without changes shows no warnings
  if (!changes.any) return { ...result, remarks: [...remarks, remark, removal] };
  return { ...result, remarks: [...remarks, remark], warnings: [...warnings, removal] };
}
