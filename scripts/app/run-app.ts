/** Runs a user's own app as the cdktf CLI would, which takes seconds to start and need not be installed. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';
import * as z from 'zod';
import { readTextFile } from '../../base/text-file.mjs';
import { inventoryVariable, type DeclaredCluster, type InventoryRequest } from '../../cluster/inventory.js';
import { UserError } from '../lib/errors.js';
import { projectDirectory } from '../lib/paths.js';
import { $, outcomeOf } from '../lib/shell.js';

const synthesisLimit = 300_000;

const configuration = z.object({
  app: z.string(),
  output: z.string().default('cdktf.out'),
  context: z.record(z.string(), z.unknown()).default({}),
  terraformModules: z.array(z.union([z.string(), z.looseObject({ source: z.string() })])).default([]),
});
type Configuration = z.infer<typeof configuration>;

const manifest = z.object({
  stacks: z.record(
    z.string(),
    z.object({
      name: z.string(),
      workingDirectory: z.string(),
      annotations: z.array(z.object({ constructPath: z.string(), level: z.string(), message: z.string() })),
    }),
  ),
});

export interface Stack {
  readonly name: string;
  /** Where Terraform runs, absolute. */
  readonly directory: string;
  readonly clusters: readonly DeclaredCluster[];
  /** Those that cdktf would print. */
  readonly warnings: readonly string[];
  /** In the built-in app, the prefix of its one cluster. @default - the stack is a user's own */
  readonly standalone?: string;
}

/** Leaves the app's output directory alone, in which a deploy may be running. @throws UserError when the app fails */
export async function listClusters(): Promise<DeclaredCluster[]> {
  return runApp(readAppConfiguration(), { only: true });
}

/**
 * Synthesizes to the app's own output directory, where Terraform keeps the user's choice of backend and workspace.
 *
 * @param terraform the program that the app's validations ask for its version
 * @throws UserError when the app fails
 */
export async function synthesizeApp(terraform: string): Promise<Stack[]> {
  const app = readAppConfiguration();
  const path = resolve(projectDirectory, app.output, 'manifest.json');
  // an app that writes elsewhere must not have the stacks of an earlier synthesis deployed
  rmSync(path, { force: true });
  const clusters = await runApp(app, { only: false, variables: { TERRAFORM_BINARY_NAME: terraform } });
  const text = readTextFile(path);
  if (text === undefined) {
    throw new UserError(
      `the app (${app.app}) has not written ${app.output}/manifest.json; call app.synth(), and give "output" in cdktf.json the app's outdir`,
    );
  }
  return Object.values(manifest.parse(JSON.parse(text)).stacks).map(({ name, workingDirectory, annotations }) => ({
    name,
    directory: resolve(projectDirectory, app.output, workingDirectory),
    clusters: clusters.filter(({ stack }) => stack === name),
    warnings: annotations
      .filter(({ level }) => level.endsWith('/warn'))
      .map(({ constructPath, message }) => `${constructPath}: ${message}`),
  }));
}

function readAppConfiguration(): Configuration {
  const text = readFileSync(join(projectDirectory, 'cdktf.json'), 'utf8');
  const { data, error } = configuration.safeParse(JSON.parse(text));
  if (data !== undefined) return data;
  throw new UserError(`cdktf.json: ${z.prettifyError(error).replaceAll('\n', ' ')}; correct it`);
}

async function runApp(
  { app, output, context, terraformModules }: Configuration,
  { only, variables }: { readonly only: boolean; readonly variables?: Readonly<Record<string, string>> },
): Promise<DeclaredCluster[]> {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-app-'));
  const request: InventoryRequest = {
    file: join(directory, 'clusters.json'),
    output: resolve(projectDirectory, output),
    only,
  };
  const cdktfRelativeModules = terraformModules.filter((one) =>
    /^\.\.?\//.test(typeof one === 'string' ? one : one.source),
  );
  const env = {
    ...process.env,
    ...variables,
    PATH: [join(projectDirectory, 'node_modules', '.bin'), process.env['PATH']].join(delimiter),
    CDKTF_OUTDIR: only ? directory : output,
    CDKTF_CONTEXT_JSON: JSON.stringify({ ...context, cdktfRelativeModules }),
    [inventoryVariable]: JSON.stringify(request),
  };
  try {
    const ended = await $({ cwd: projectDirectory, env, timeout: synthesisLimit, input: '' })`sh -c ${app}`;
    const { ok, problem, timedOut } = outcomeOf(ended, 'it', synthesisLimit);
    // a compiler may print its errors to either stream
    const printed = timedOut ? '' : ended.stdall.trim();
    if (!ok) throw new UserError(`the app of cdktf.json (${app}) has failed:\n${printed || problem}`);
    return JSON.parse(readTextFile(request.file) ?? '[]') as DeclaredCluster[];
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
