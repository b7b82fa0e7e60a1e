/** Synthesizes the stack in a directory of its own and reads what Terraform would get. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { App } from 'cdktf';
import { parseSettings } from '../../cluster/settings/sources.js';
import { declareStack } from '../../constructs/stack.js';

/** A block of Terraform's JSON syntax. */
export type Block = Readonly<Record<string, unknown>>;

export interface Template {
  /** The file as text. */
  readonly text: string;
  readonly terraform: Block;
  readonly output: Readonly<Record<string, { value: unknown }>>;
  readonly resource: Readonly<Record<string, Readonly<Record<string, Block>>>>;
}

/**
 * What the settings `context` (as in cdktf.json) synthesize to, over images of one file.
 *
 * @param prepare puts into the project's directory what else is to be found there
 */
export function synthesize(context: Block = {}, prepare: (root: string) => void = () => undefined): Template {
  const root = mkdtempSync(join(tmpdir(), 'pgraft-stack-'));
  try {
    for (const context of ['images/server', 'images/pooler', 'images/exporter']) {
      mkdirSync(join(root, context), { recursive: true });
      writeFileSync(join(root, context, 'Dockerfile'), 'FROM scratch\n');
    }
    prepare(root);
    const outdir = join(root, 'cdktf.out');
    const app = new App({ stackTraces: false, skipValidation: true, outdir });
    declareStack(app, parseSettings({ context }), root, root);
    app.synth();
    const text = readFileSync(join(outdir, 'stacks', 'cluster', 'cdk.tf.json'), 'utf8').replaceAll(root, '/project');
    return { ...(JSON.parse(text) as Omit<Template, 'text'>), text };
  } finally {
    rmSync(root, { recursive: true });
  }
}

/** The resources of one type, by their names. */
export function resources(template: Template, type: string): Readonly<Record<string, Block>> {
  return template.resource[type] ?? {};
}
