/** Widens the machines' rules before a deploy tries ports or starts a container. No admitted client loses access. */
import { admissionOf, widened } from '../../../cluster/firewall.js';
import { isActive } from '../../../cluster/hosts.js';
import type { ClusterObjects } from '../../access/docker.js';
import type { Engines } from '../../access/engines.js';
import { changeRules, putRules, type Outcome } from './change-rules.js';
import { admitting, neededRules, type Declared } from './needed-rules.js';

/**
 * Call it under the cluster's lock. A machine that has no rules, or whose rules are not in force, gets them.
 *
 * If `cluster` names no networks, the rules of an earlier deploy stay until this one ends, and only admit its machines.
 */
async function widenRules(cluster: Declared, objects: ClusterObjects, docker: Engines): Promise<Outcome[]> {
  const active = (cluster.machines ?? []).filter(isActive).map(({ address }) => address);
  return changeRules(cluster.prefix, objects, docker, (machine, stored) => {
    const needed = neededRules(cluster, objects, machine);
    return needed === undefined ? stored && admitting(stored, active) : widened(needed, stored);
  });
}

/** The widening of one deploy, which a refusal takes back. */
export class Widening {
  #outcomes: readonly Outcome[] | undefined;

  constructor(
    private readonly cluster: Declared,
    private readonly docker: Engines,
  ) {}

  /** Only the first call that has work asks the machines. @returns why rules could not be set */
  async widen(objects: ClusterObjects, { hasNewMachine = false } = {}): Promise<string[]> {
    if (this.#outcomes !== undefined || (admissionOf(this.cluster) === undefined && !hasNewMachine)) return [];
    this.#outcomes = await widenRules(this.cluster, objects, this.docker);
    // the deploy's rules have named a machine whose firewall cannot be read
    return this.#outcomes.flatMap(({ kind, problem }) => (kind === 'failed' ? (problem ?? []) : []));
  }

  /**
   * Call it only before the deploy has created anything. No hook would ever remove the rules of a first deploy that is
   * refused. @returns why rules could not be put back
   */
  async takeBack(): Promise<string[]> {
    const changed = (this.#outcomes ?? []).filter(({ kind }) => kind === 'changed');
    const problems = changed.map(async ({ engine, before }) => putRules(engine, this.cluster.prefix, before));
    return (await Promise.all(problems)).flatMap((problem) => problem ?? []);
  }
}
