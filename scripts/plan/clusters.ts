/** Finds the clusters in the plan of a user's stack, where addresses are prefixed with the construct's name. Pure. */
import { readPlan, type ResourceChange, type TerraformPlan } from './terraform-plan.js';

export interface PlannedCluster {
  readonly prefix: string;
  /** Only this cluster's resources, with the construct's name removed from their addresses. */
  readonly plan: TerraformPlan;
}

/** Matches the addresses that a cluster declares. */
const own =
  /^(docker_container\.(primary|replica\d|rw|ro|exporter)|docker_volume\.(primary|replica\d)_data|docker_network\.network|docker_image\.node|terraform_data\.(guard|join|protect|veto|teardown|pooler|pooler-image|pooler-resume|exporter|exporter-image|(trial|leave|roll|check)\d))$/;

/** @throws UserError when `json` is not what `terraform show -json` prints of a plan */
export function clustersIn(json: string): PlannedCluster[] {
  const plan = readPlan(json);
  return [...plan.resources.values()].flatMap((change) => {
    const name = /^terraform_data\.(.*)teardown$/.exec(change.address)?.[1];
    const prefix = prefixOf(change);
    return name === undefined || prefix === undefined ? [] : [{ prefix, plan: partOf(plan, name) }];
  });
}

function prefixOf({ before, after }: ResourceChange): string | undefined {
  const input = (after ?? before)?.['input'];
  if (typeof input !== 'object' || input === null || !('hook' in input) || input.hook !== 'teardown') return undefined;
  return 'prefix' in input && typeof input.prefix === 'string' ? input.prefix : undefined;
}

function partOf({ resources, gone }: TerraformPlan, name: string): TerraformPlan {
  const plain = (address: string) => {
    const [type = '', rest = ''] = address.split('.');
    const inner = rest.startsWith(name) ? `${type}.${rest.slice(name.length)}` : '';
    return own.test(inner) ? [inner] : [];
  };
  const changes = [...resources.values()].flatMap((change) =>
    plain(change.address).map((address) => [address, { ...change, address }] as const),
  );
  return { resources: new Map(changes), gone: new Set([...gone].flatMap(plain)), outputs: {} };
}
