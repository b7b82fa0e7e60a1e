/** A hook: a `terraform_data` resource whose creation or destruction runs one of scripts/hooks. */
import { realpathSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import type { ITerraformDependable, LocalExecProvisioner, TerraformResource } from 'cdktf';
import type { Construct } from 'constructs';
import { type HookCluster, hookClusterVariable, type HookInput, hookInputVariable } from '../cluster/hook-input.js';
import { declareResource, stackOf, terraformLiteral } from './resource.js';

export interface HookContext {
  /** The cluster as it is to be. */
  readonly cluster: HookCluster;
  /** The project's directory, absolute: hooks run there. */
  readonly root: string;
  /** Where scripts/hooks is, absolute. */
  readonly program: string;
  /** Where Terraform runs, absolute. */
  readonly stack: string;
  /** Of secrets and what else this machine knows of the cluster. @default - that of the shell */
  readonly home?: string | undefined;
  /** What Terraform calls a resource of this cluster, behind its type. */
  readonly named: (name: string) => string;
}

export interface HookProps {
  readonly context: HookContext;
  readonly input: HookInput;
  /**
   * When the command runs. Never both in one resource: a create hook that failed taints its resource, and Terraform skips
   * the destroy hook of a tainted one.
   */
  readonly when: 'create' | 'destroy';
  /** Another hook, for when the resource goes, with the same input; it may be left out. @default - none */
  readonly atTheEnd?: string;
  /** The resource is replaced, and so the hook runs, when one of these changes. @default - never */
  readonly triggers?: Readonly<Record<string, string>>;
  readonly dependsOn: readonly ITerraformDependable[];
}

/** Declare the hook `props.input.hook`; its address is `terraform_data.<hook><slot>`, which plans and logs show. */
export function declareHook(scope: Construct, props: HookProps): TerraformResource {
  const { context, input } = props;
  return declareResource(scope, input.hook, {
    type: 'terraform_data',
    name: context.named('node' in input ? `${input.hook}${input.node}` : input.hook),
    attributes: { input, triggers_replace: props.triggers },
    dependsOn: props.dependsOn,
    provisioners: [
      provisioner(props, command(props)),
      ...(props.atTheEnd === undefined
        ? []
        : [provisioner({ ...props, when: 'destroy' }, commandOf(context, props.atTheEnd))]),
    ],
  });
}

/**
 * What the shell runs. A slot that was empty has nothing to leave or to roll: Terraform decides that from the state by
 * itself, which saves a dozen processes in every teardown.
 */
function command({ context, input }: HookProps): string {
  const run = commandOf(context, input.hook);
  return 'present' in input ? `\${self.input.present == "yes" ? ${JSON.stringify(run)} : ":"}` : run;
}

/** The parent of the shell is Terraform, which may end before the hook has looked who calls it. */
function commandOf({ root, program }: HookContext, hook: string): string {
  return `node ${shellWord(relative(root, join(program, 'scripts/hooks/run.mjs')))} ${hook} $PPID`;
}

/** As the shell takes it for one word, and Terraform for no template. */
function shellWord(path: string): string {
  if (/^[\w@%+=:,./-]+$/.test(path)) return path;
  return terraformLiteral(`'${path.replaceAll("'", "'\"'\"'")}'`);
}

/** Destroy provisioners may refer to nothing but `self`; literals are free, and no part of the state. */
function provisioner(props: HookProps, command: string): LocalExecProvisioner {
  const { context, when } = props;
  return {
    type: 'local-exec',
    ...(when === 'destroy' && { when }),
    command,
    // from where Terraform runs: who synthesizes here may apply in a checkout elsewhere
    workingDir: terraformLiteral(relative(context.stack, context.root)),
    environment: {
      [hookInputVariable]: '${jsonencode(self.input)}',
      [hookClusterVariable]: terraformLiteral(JSON.stringify(context.cluster)),
      ...(context.home !== undefined && { PGRAFT_HOME: terraformLiteral(context.home) }),
    },
  };
}

/** Without links, which lead elsewhere on the way back; also of what is not there yet. */
export function realPath(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return join(realPath(dirname(path)), basename(path));
  }
}

/** Where CDKTF has Terraform run the stack that `scope` stands in. */
export function stackDirectory(scope: Construct): string {
  const { outdir } = scope.node.root as unknown as { readonly outdir: string };
  return realPath(join(resolve(outdir), 'stacks', stackOf(scope).node.id));
}
