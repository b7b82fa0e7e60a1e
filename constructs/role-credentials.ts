/** A volume for each role and database that the app asks for, and one hook that fills them all. */
import type { TerraformResource } from 'cdktf';
import { Construct } from 'constructs';
import { declaredPolicy, poolersRefuse } from '../cluster/access.js';
import type { Catalog } from '../cluster/catalog.js';
import { onMachine } from '../cluster/hosts.js';
import { encodeLogins, roleVolume, type RoleLogin } from '../cluster/role-credentials.js';
import { placesOf, type ClusterTopology } from '../cluster/topology.js';
import { declareHook, passingDeclared, type HookContext } from './hook.js';
import { providerOf } from './machines.js';
import { declareResource } from './resource.js';

export interface RoleCredentialsProps {
  readonly context: HookContext;
  /** Each run of this hook may change the servers or make a role anew. */
  readonly catalog: TerraformResource;
  /** Each run of this hook may change the poolers' URL. @default - there are no poolers */
  readonly poolers?: TerraformResource | undefined;
  /** After it, the preferred primary leads. @default - none is preferred */
  readonly leading?: TerraformResource | undefined;
}

export class RoleCredentials extends Construct {
  readonly #prefix: string;
  readonly #volumes: readonly TerraformResource[];
  readonly #hook: TerraformResource;
  /** By volume. */
  readonly #logins = new Map<string, RoleLogin>();

  constructor(scope: Construct, id: string, { context, catalog, poolers, leading }: RoleCredentialsProps) {
    super(scope, id);
    this.#prefix = context.cluster.prefix;
    // one resource for all volumes of a machine, so that a lost machine's can be forgotten by a fixed address
    this.#volumes = placesOf(context.cluster).map((machine) =>
      declareResource(this, onMachine('volumes', machine), {
        type: 'docker_volume',
        name: context.named(onMachine('role-credentials', machine)),
        attributes: { name: '${each.key}' },
        dependsOn: [catalog],
        provider: providerOf(context.named, machine),
      }),
    );
    this.#hook = declareHook(this, {
      context,
      input: { hook: 'role-credentials', prefix: this.#prefix },
      triggers: {
        catalog: catalog.getStringAttribute('id'),
        ...(poolers !== undefined && { poolers: poolers.getStringAttribute('id') }),
        // unknown until a volume that was removed by hand is made again
        volumes: this.#volumes
          .map(({ friendlyUniqueId: name }) => `\${join(",", values(docker_volume.${name})[*].id)}`)
          .join(';'),
      },
      dependsOn: [catalog, ...[poolers, leading].flatMap((one) => one ?? []), ...this.#volumes],
      environment: passingDeclared,
    });
  }

  add(login: RoleLogin): { readonly volume: string; readonly fqn: string } {
    const volume = roleVolume(this.#prefix, login);
    this.#logins.set(volume, login);
    const names = [...this.#logins.keys()].sort();
    for (const one of this.#volumes) one.addOverride('for_each', `\${toset(${JSON.stringify(names)})}`);
    const logins = names.flatMap((name) => this.#logins.get(name) ?? []);
    this.#hook.addOverride('triggers_replace.declared', encodeLogins(logins));
    return { volume, fqn: this.#hook.fqn };
  }
}

/** Why there can be no credentials for `login`; undefined if there can. */
export function loginMistake({ role, database, uid }: RoleLogin, declared: Catalog | undefined): string | undefined {
  if (uid !== undefined && !(Number.isInteger(uid) && uid >= 0 && uid < 2 ** 31))
    return `uid is ${JSON.stringify(uid)}; give the number of the container's user, such as 1000`;
  const found = declared?.roles.find(({ name }) => name === role);
  if (found === undefined) return 'no such role; declare it in roles. Those of app are in the property credentials';
  if (!found.login) return 'the role has login: false; choose one of its members';
  if (database === 'app' || declared?.databases.some(({ name }) => name === database) === true) return undefined;
  return 'no such database; declare it in databases, or choose app';
}

/** Why no container on the cluster's machines could log in as `role`; undefined if one can. */
export function addressMistake(
  role: string,
  declared: Catalog | undefined,
  { machines, poolers = [] }: ClusterTopology,
): string | undefined {
  if (machines === undefined || poolers.length === 0 || !poolersRefuse(declaredPolicy(declared), role, 'session'))
    return undefined;
  return "a machine's containers have the address of its poolers, which refuse the role; make its allowFrom cover the cluster's, or remove it";
}
