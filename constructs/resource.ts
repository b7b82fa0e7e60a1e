/**
 * Declares Terraform resources in a stack of either cdktf or its fork cdktn. Each library recognizes only its own
 * classes, so they are loaded from the one that the enclosing stack uses.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type {
  ITerraformDependable,
  LocalExecProvisioner,
  TerraformResource,
  TerraformResourceLifecycle,
  TerraformStack,
} from 'cdktf';
import type * as cdktf from 'cdktf';
import type { Construct } from 'constructs';

type Core = typeof cdktf;

/** The CDK context key of the address of the Docker provider that a cluster has chosen, such as `docker.prod`. */
export const providerKey = 'pgraft-cluster:provider';

export interface ResourceProps {
  /** Such as `docker_container`. */
  readonly type: string;
  /** The name in the address `<type>.<name>`, which plans and logs show. */
  readonly name: string;
  /** Arguments and blocks, by Terraform's names. */
  readonly attributes: Readonly<Record<string, unknown>>;
  readonly dependsOn: readonly ITerraformDependable[];
  /** Such as `docker.machine-1`. @default - the one that the cluster has chosen */
  readonly provider?: string | undefined;
  readonly lifecycle?: TerraformResourceLifecycle;
  readonly provisioners?: readonly LocalExecProvisioner[];
}

export function declareResource(scope: Construct, id: string, props: ResourceProps): TerraformResource {
  const { type, name, attributes, dependsOn, lifecycle, provisioners } = props;
  const [provider = ''] = type.split('_');
  const resource = new (coreOf(scope).TerraformResource)(scope, id, {
    terraformResourceType: type,
    // makes cdktf reject a stack that lacks the provider; the `terraform` provider is built in
    ...(provider !== 'terraform' && { terraformGeneratorMetadata: { providerName: provider } }),
    dependsOn: [...dependsOn],
    ...(lifecycle && { lifecycle }),
    ...(provisioners && { provisioners: [...provisioners] }),
  });
  resource.overrideLogicalId(name);
  const chosen: unknown = props.provider ?? scope.node.tryGetContext(providerKey);
  if (provider === 'docker' && chosen !== undefined) resource.addOverride('provider', chosen);
  for (const [key, value] of Object.entries(attributes)) if (value !== undefined) resource.addOverride(key, value);
  return resource;
}

/** Declare top-level blocks that depend on the finished stack. `produce` runs during synthesis, and may throw. */
export function declareLate(scope: Construct, id: string, produce: () => object): void {
  const element = new (coreOf(scope).TerraformElement)(scope, id);
  element.toTerraform = produce;
  element.toHclTerraform = produce;
}

/** The metadata of `Annotations.addWarning`, whose class would have to come from the app's own library. */
const warningAnnotation = '@cdktf/warn';

/** Have synthesis print a warning, once. It also works from declareLate(), which runs before warnings are collected. */
export function warn({ node }: Construct, text: string): void {
  if (!node.metadata.some(({ data }) => data === text)) node.addMetadata(warningAnnotation, text);
}

/** An app's packages may resolve from this package, from the working directory or from the app's main file. */
const places = [import.meta.url, join(process.cwd(), 'package.json'), process.argv[1]].filter(
  (place) => place !== undefined,
);

/** The stack that contains `scope`. @throws Error when there is none */
export function stackOf(scope: Construct): TerraformStack {
  return enclosingStack(scope).stack;
}

/** The library of the stack that contains `scope`. */
export function coreOf(scope: Construct): Core {
  return enclosingStack(scope).core;
}

function enclosingStack(scope: Construct): { readonly core: Core; readonly stack: TerraformStack } {
  for (const place of places) {
    for (const name of ['cdktf', 'cdktn']) {
      const core = load(place, name);
      const stack = core && scope.node.scopes.findLast((one) => one instanceof core.TerraformStack);
      if (core !== undefined && stack !== undefined) return { core, stack };
    }
  }
  throw new Error(`${scope.node.path}: it is not in a stack; create it in a TerraformStack of cdktf or cdktn`);
}

function load(place: string, name: string): Core | undefined {
  try {
    return createRequire(place)(name) as Core;
  } catch {
    return undefined;
  }
}

/** Escape `${` and `%{`, which begin templates in Terraform. */
export function terraformLiteral(text: string): string {
  return text.replaceAll(/[$%](?=\{)/g, (sign) => sign + sign);
}
