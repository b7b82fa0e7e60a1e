/** Reads a cluster's rules on all its machines at once, and replaces those that differ. */
import { isSameAdmission, type Admission } from '../../../cluster/firewall.js';
import type { Machine } from '../../../cluster/hosts.js';
import type { ClusterObjects } from '../../access/docker.js';
import type { Engine } from '../../access/engine.js';
import type { Engines } from '../../access/engines.js';
import { readFirewall, removeRules, setRules } from '../../access/firewall.js';
import { isRefusal } from '../../lib/errors.js';

/** Undefined stands for no rules. */
export type Choice = (machine: Machine, stored: Admission | undefined) => Admission | undefined;

export interface Outcome {
  readonly engine: Engine;
  /**
   * - `silent`: the machine does not answer
   * - `unread`: its firewall does not tell which rules it has
   * - `failed`: the change has not succeeded
   */
  readonly kind: 'changed' | 'silent' | 'unread' | 'failed';
  /** The rules before the change. @default - there were none, or they are not known */
  readonly before?: Admission | undefined;
  /** With the cause and the fix. @default - the rules were changed */
  readonly problem?: string;
}

/**
 * Call it under the cluster's lock. A machine that fails keeps no other from its rules.
 *
 * @returns nothing for a machine that has the chosen rules, or that lacks the firewall, which the checks and the status name
 */
export async function changeRules(
  prefix: string,
  { machines = [] }: Pick<ClusterObjects, 'machines'>,
  { engines }: Engines,
  choose: Choice,
): Promise<Outcome[]> {
  const outcomes = engines.map(async (engine): Promise<Outcome[]> => {
    const machine = machines.find(({ id }) => id === engine.machine?.id);
    if (machine === undefined || machine.state === 'lost') return [];
    // its containers are not known
    if (machine.problem !== undefined) return [{ engine, kind: 'silent', problem: machine.problem }];
    const state = await readFirewall(engine, prefix);
    if (state.kind === 'absent') return [];
    if (state.kind === 'unknown') return [{ engine, kind: 'unread', problem: state.problem }];
    const { admission: before, isInForce } = state;
    const chosen = choose(machine, before);
    if (isSameAdmission(before, chosen) && (chosen === undefined || isInForce)) return [];
    const problem = await putRules(engine, prefix, chosen);
    return [problem === undefined ? { engine, kind: 'changed', before } : { engine, kind: 'failed', before, problem }];
  });
  return (await Promise.all(outcomes)).flat();
}

/** @param rules undefined removes them @returns why that has failed; undefined if it has not */
export async function putRules(
  engine: Engine,
  prefix: string,
  rules: Admission | undefined,
): Promise<string | undefined> {
  try {
    await (rules === undefined ? removeRules(engine, prefix) : setRules(engine, prefix, rules));
    return undefined;
  } catch (error) {
    if (!isRefusal(error)) throw error;
    return error.message;
  }
}
