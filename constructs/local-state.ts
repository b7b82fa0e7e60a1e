/** Reads a stack's state during synthesis. That is possible only with the local backend. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Construct } from 'constructs';
import * as z from 'zod';
import type { HookName } from '../cluster/hooks.js';
import { maximumNodes } from '../cluster/topology.js';
import { stackDirectory } from './hook.js';
import { coreOf, stackOf } from './resource.js';

const localBackend = z.object({
  terraform: z.object({
    backend: z.object({ local: z.object({ path: z.string(), workspace_dir: z.string().optional() }) }),
  }),
});
const state = z.object({ resources: z.array(z.unknown()) });
const hook = z.object({
  // a stack that is used as a module has its state elsewhere
  module: z.undefined().optional(),
  type: z.literal('terraform_data'),
  name: z.string(),
  instances: z.tuple([
    z.object({
      status: z.string().optional(),
      attributes: z.object({
        input: z.object({ value: z.object({ hook: z.string(), prefix: z.string(), hosts: z.string().optional() }) }),
      }),
    }),
  ]),
});

const provided = z.object({
  module: z.undefined().optional(),
  provider: z.string(),
  instances: z.array(z.unknown()).min(1),
});

export interface DeployedNames {
  /** The state's file. */
  readonly state: string;
  readonly prefix: string;
  /** What the names of the cluster's resources begin with. */
  readonly stem: string;
}

/** The clusters in the states of the stack that contains `scope`. */
export function deployedNames(scope: Construct): DeployedNames[] {
  return stateFiles(scope).flatMap((file) =>
    hooksIn(file, 'teardown').map(({ name, prefix }) => ({
      state: file,
      prefix,
      stem: name.slice(0, -'teardown'.length),
    })),
  );
}

/** Whether Guard of cluster `prefix` has succeeded in every workspace. False if that is not known. */
export function hasPassedGuard(scope: Construct, prefix: string): boolean {
  const files = stateFiles(scope);
  const hasPassed = (file: string) =>
    hooksIn(file, 'guard').some((guard) => guard.prefix === prefix && guard.status !== 'tainted');
  return files.length > 0 && files.every(hasPassed);
}

export interface Placement {
  /** It was deployed without `hosts`. */
  readonly isLocal: boolean;
  /** The machines that have resources of it. */
  readonly ids: readonly number[];
}

/** Where cluster `prefix` is, by the state of each workspace. @param aliasOf the alias of a machine's provider */
export function deployedPlacements(scope: Construct, prefix: string, aliasOf: (id: number) => string): Placement[] {
  const slots = Array.from({ length: maximumNodes }, (_, index) => index + 1);
  return stateFiles(scope).map((file) => {
    const providers = resourcesIn(file).flatMap((resource) => provided.safeParse(resource).data?.provider ?? []);
    return {
      isLocal: hooksIn(file, 'teardown').some((one) => one.prefix === prefix && one.hosts === undefined),
      ids: slots.filter((id) => providers.some((provider) => provider.endsWith(`].${aliasOf(id)}`))),
    };
  });
}

/** A damaged state has none; Terraform reports it. */
function resourcesIn(file: string): unknown[] {
  return state.safeParse(readJson(file)).data?.resources ?? [];
}

function hooksIn(file: string, kind: HookName) {
  return resourcesIn(file)
    .flatMap((resource) => hook.safeParse(resource).data ?? [])
    .map(({ name, instances: [{ status, attributes }] }) => ({ name, status, ...attributes.input.value }))
    .filter((one) => one.hook === kind);
}

/** The files of all workspaces, because one may be selected after synthesis. */
function stateFiles(scope: Construct): string[] {
  const { TerraformBackend } = coreOf(scope);
  const backend = stackOf(scope)
    .node.findAll()
    .find((one) => TerraformBackend.isBackend(one));
  const local = localBackend.safeParse(backend?.toTerraform()).data?.terraform.backend.local;
  if (local === undefined) return [];
  const directory = stackDirectory(scope);
  const workspaces = resolve(directory, local.workspace_dir ?? 'terraform.tfstate.d');
  // Terraform creates the workspace of this variable if it is missing
  const named = [process.env['TF_WORKSPACE'] ?? ''].filter((name) => !['', 'default'].includes(name));
  const others = [...(existsSync(workspaces) ? readdirSync(workspaces) : []), ...named];
  return [resolve(directory, local.path), ...others.map((name) => join(workspaces, name, 'terraform.tfstate'))];
}

function readJson(file: string): unknown {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    return undefined;
  }
}
