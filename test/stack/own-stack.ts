/** A user's stack in a directory of its own, and what Terraform would get of it. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { DockerProvider } from '@cdktf/provider-docker/lib/provider/index.js';
import { App, TerraformStack } from 'cdktf';
import type { Template } from './synthesize.js';

export interface OwnTemplate extends Template {
  /** Those that synthesis prints. */
  readonly warnings: readonly string[];
  readonly moved?: readonly { readonly from: string; readonly to: string }[];
}

/** @param declare gets the stack, and the directory in which Terraform would run. Without a provider, one is added. */
export function synthesizeOwn(declare: (stack: TerraformStack, directory: string) => unknown): OwnTemplate {
  const outdir = mkdtempSync(join(tmpdir(), 'pgraft-own-'));
  try {
    const app = new App({ outdir, stackTraces: false, skipValidation: true });
    const stack = new TerraformStack(app, 'platform');
    const directory = join(outdir, 'stacks', 'platform');
    declare(stack, directory);
    if (stack.allProviders().length === 0) new DockerProvider(stack, 'docker');
    app.synth();
    const text = readFileSync(join(directory, 'cdk.tf.json'), 'utf8');
    const warnings = app.manifest.forStack(stack).annotations.map(({ message }) => message);
    return { ...(JSON.parse(text) as Omit<OwnTemplate, 'text' | 'warnings'>), text, warnings };
  } finally {
    rmSync(outdir, { recursive: true });
  }
}

export function addressesIn({ resource }: Template): string[] {
  return Object.entries(resource)
    .flatMap(([type, named]) => Object.keys(named).map((name) => `${type}.${name}`))
    .sort();
}

/** A state with one hook of cluster `prefix`, as Terraform writes it. */
export function writeState(file: string, name: string, prefix: string, instance: object = {}): void {
  const hook = /[a-z]+$/.exec(name)?.[0];
  const input = { value: { hook, prefix }, type: ['object', { hook: 'string', prefix: 'string' }] };
  const resource = {
    mode: 'managed',
    type: 'terraform_data',
    name,
    instances: [{ ...instance, attributes: { input } }],
  };
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, JSON.stringify({ version: 4, resources: [resource] }));
}
