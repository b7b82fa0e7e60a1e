/** A hook: a `terraform_data` resource whose creation or destruction runs one of scripts/hooks. */
import { realpathSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { gzipSync } from 'node:zlib';
import type { ITerraformDependable, LocalExecProvisioner, TerraformResource, TerraformResourceLifecycle } from 'cdktf';
import type { Construct } from 'constructs';
import { encodeCatalog, type Catalog } from '../cluster/catalog.js';
import {
  type HookCluster,
  hookClusterVariable,
  hookDeclarationVariable,
  hookDirectoryVariable,
  hookInputVariable,
} from '../cluster/hook-input.js';
import { hookResource, hookTable, type Hook, type HookInput } from '../cluster/hooks.js';
import { hookEngineVariable } from '../base/provider-engine.mjs';
import { coreOf, declareResource, stackOf, terraformLiteral } from './resource.js';

export interface HookContext {
  /** The cluster as declared, except for its session port. */
  readonly cluster: HookCluster;
  /** @default - no role and no database is declared */
  readonly catalog?: Catalog | undefined;
  /** With the session port, which depends on the clusters that follow. Call it only for a token, during synthesis. */
  readonly settled: () => HookCluster;
  /** The project's directory, absolute: hooks run there. */
  readonly root: string;
  /** Where scripts/hooks is, absolute. */
  readonly program: string;
  /** Where Terraform runs, absolute. */
  readonly stack: string;
  /** PGRAFT_HOME, the directory of secrets and other local files. @default - taken from the environment */
  readonly home?: string | undefined;
  /** A token for the provider's engine. @default - the standalone stack, whose provider follows the docker command */
  readonly engine?: string | undefined;
  /** Maps a short name to this cluster's Terraform resource name. */
  readonly named: (name: string) => string;
}

export interface HookProps {
  readonly context: HookContext;
  readonly input: HookInput;
  /** Leave out the script that the hook has for its destruction. @default false */
  readonly skipsOnDestroy?: boolean;
  /** The resource is replaced, and so the hook runs, when one of these changes. Undefined is no trigger. @default - never */
  readonly triggers?: Readonly<Record<string, string | undefined>>;
  readonly dependsOn: readonly ITerraformDependable[];
  readonly lifecycle?: TerraformResourceLifecycle;
  /** Variables besides those that every hook gets. */
  readonly environment?: Readonly<Record<string, string>>;
}

/** The `environment` of a hook whose script reads its trigger `declared`. */
export const passingDeclared = { [hookDeclarationVariable]: '${base64gzip(self.triggers_replace.declared)}' };

/** The `environment` of a hook that stores the declaration, and does not have the catalog as its trigger. */
export function passingCatalog({ catalog }: HookContext): Record<string, string> {
  return catalog ? { [hookDeclarationVariable]: gzipSync(encodeCatalog(catalog)).toString('base64') } : {};
}

/** Declare the hook `props.input.hook`; its address is `terraform_data.<hook><slot>`, which plans and logs show. */
export function declareHook(scope: Construct, props: HookProps): TerraformResource {
  const { context, input } = props;
  const { when, onDestroy } = hookTable[input.hook];
  const triggers =
    props.triggers && Object.fromEntries(Object.entries(props.triggers).filter(([, text]) => text !== undefined));
  return declareResource(scope, input.hook, {
    type: 'terraform_data',
    name: context.named(hookResource(input.hook, 'node' in input ? input.node : undefined)),
    attributes: { input, triggers_replace: triggers },
    dependsOn: props.dependsOn,
    ...(props.lifecycle && { lifecycle: props.lifecycle }),
    provisioners: [
      provisioner(scope, props, when, command(props)),
      ...(onDestroy === undefined || props.skipsOnDestroy === true
        ? []
        : [provisioner(scope, props, 'destroy', commandOf(context, onDestroy))]),
    ],
  });
}

/**
 * The hook's shell command. Leave and Roll have no work for an empty slot, so Terraform skips them based on the state.
 * That saves a dozen processes in every teardown.
 */
function command({ context, input }: HookProps): string {
  const run = commandOf(context, input.hook);
  return 'present' in input ? `\${self.input.present == "yes" ? ${JSON.stringify(run)} : ":"}` : run;
}

/** Passes Terraform's process id as $PPID, because Terraform may exit before the hook inspects its ancestors. */
function commandOf({ root, program }: HookContext, hook: string): string {
  return `node ${shellWord(relative(root, join(program, 'scripts/hooks/run.mjs')))} ${hook} $PPID`;
}

/** Quote a path for both the shell and Terraform. */
function shellWord(path: string): string {
  if (/^[\w@%+=:,./-]+$/.test(path)) return path;
  return terraformLiteral(`'${path.replaceAll("'", "'\"'\"'")}'`);
}

/** Destroy provisioners may refer only to `self`. Literals are allowed, and are not stored in the state. */
function provisioner(scope: Construct, props: HookProps, when: Hook['when'], command: string): LocalExecProvisioner {
  const { context, input } = props;
  // Guard begins a first deploy, whose state has no marker
  const appliesRules = hookTable[input.hook].rules !== undefined && input.hook !== 'guard';
  const readsState = appliesRules || input.hook === 'veto' || (input.hook === 'teardown' && context.cluster.ownStack);
  const produce = () => terraformLiteral(JSON.stringify(context.settled()));
  return {
    type: 'local-exec',
    ...(when === 'destroy' && { when }),
    command,
    // relative, so that a stack synthesized in one checkout can be applied in another
    workingDir: terraformLiteral(relative(context.stack, context.root)),
    environment: {
      [hookInputVariable]: '${jsonencode(self.input)}',
      [hookClusterVariable]: coreOf(scope).Lazy.stringValue({ produce }),
      ...(context.home !== undefined && { PGRAFT_HOME: terraformLiteral(context.home) }),
      ...(context.engine !== undefined && { [hookEngineVariable]: context.engine }),
      ...(readsState && { [hookDirectoryVariable]: terraformLiteral(relative(context.root, context.stack)) }),
      ...props.environment,
    },
  };
}

/** Resolve symbolic links, across which a relative `..` would go astray. The path need not exist yet. */
export function realPath(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return join(realPath(dirname(path)), basename(path));
  }
}

/** Terraform's working directory for the stack that contains `scope`. */
export function stackDirectory(scope: Construct): string {
  const { outdir } = scope.node.root as unknown as { readonly outdir: string };
  return realPath(join(resolve(outdir), 'stacks', stackOf(scope).node.id));
}
