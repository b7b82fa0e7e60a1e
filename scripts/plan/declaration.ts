/** Reads the declared cluster from the environment that a plan gives to the hooks. */
import * as z from 'zod';
import { hookClusterVariable, hookInputVariable, readHookCall, type HookCluster } from '../../cluster/hook-input.js';
import { hookEngineVariable, providerVariables, stackOfUnknownEngine } from '../../base/provider-engine.mjs';
import { hookAddress } from '../../cluster/hooks.js';
import type { TerraformPlan } from './terraform-plan.js';
import { orUndefined } from '../lib/errors.js';

export interface Declaration {
  /** Undefined if the hooks of the plan are those of another version, whose rules are not ours. */
  readonly cluster: HookCluster | undefined;
  readonly shrinkBelowMajority: boolean;
  /** The hooks cannot follow the provider, and use the engine of the docker command. */
  readonly isEngineUnknown: boolean;
  /** The environment that leads the hooks to the prop `home`, and to the provider's engine or the machines. */
  readonly variables: Readonly<Record<string, string>>;
}

/** What the hooks of every version get. */
const common = z.object({ shrinkBelowMajority: z.boolean() });

/** Undefined if the cluster is not in the code any more. */
export function declarationOf(prefix: string, { declared }: TerraformPlan): Declaration | undefined {
  const environment = declared.get(hookAddress('teardown'));
  if (environment === undefined) return undefined;
  const text = environment[hookClusterVariable] ?? '';
  const call = { [hookInputVariable]: JSON.stringify({ hook: 'teardown', prefix }), [hookClusterVariable]: text };
  const home = environment['PGRAFT_HOME'];
  const isCurrent = declared.has(hookAddress('protect'));
  const cluster = isCurrent ? orUndefined(() => readHookCall('teardown', call).cluster) : undefined;
  return {
    cluster,
    shrinkBelowMajority: orUndefined(() => common.parse(JSON.parse(text)).shrinkBelowMajority) ?? false,
    isEngineUnknown: stackOfUnknownEngine(environment[hookEngineVariable]) !== undefined,
    variables: {
      ...providerVariables(environment[hookEngineVariable]),
      ...(cluster !== undefined && { [hookClusterVariable]: text }),
      ...(home !== undefined && { PGRAFT_HOME: home }),
    },
  };
}
