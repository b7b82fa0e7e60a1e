/** Tells whether `terraform init` has anything to do in a synthesized stack. It takes as long as a small plan. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { replaceFile } from '../../base/durable.mjs';
import { which } from '../../base/subprocess.mjs';
import { hasText } from '../../base/text-file.mjs';

const stackFile = 'cdk.tf.json';
const stack = z.object({
  terraform: z.unknown(),
  provider: z.record(z.string(), z.unknown()),
  module: z.never().optional(),
});

/** Whether nothing that init reads or writes has changed since noteInitialized(). */
export function isInitialized(directory: string, terraform: string): boolean {
  const print = fingerprint(directory, terraform);
  return print !== undefined && hasText(stampIn(directory), print);
}

/** Call after init has succeeded. */
export function noteInitialized(directory: string, terraform: string): void {
  const print = fingerprint(directory, terraform);
  if (print !== undefined) replaceFile(stampIn(directory), print);
}

/** For a Terraform that has failed: init repairs a damaged provider, which may look unchanged. */
export function forgetInitialized(directory: string): void {
  rmSync(stampIn(directory), { force: true });
}

function stampIn(directory: string): string {
  return join(directory, '.terraform', 'pgraft-initialized');
}

/** Undefined if a part is missing, or the stack has modules or other files. An apply checks the providers' checksums itself. */
function fingerprint(directory: string, terraform: string): string | undefined {
  const read = (name: string) => readFileSync(join(directory, name), 'utf8');
  const identity = (path: string) => {
    const { size, mtimeMs, ino } = statSync(path);
    return [path, size, mtimeMs, ino];
  };
  // a provider may be a link into a mirror or a cache
  const files = (path: string): unknown[] =>
    statSync(path).isDirectory() ? readdirSync(path).flatMap((name) => files(join(path, name))) : [identity(path)];
  try {
    if (readdirSync(directory).some((name) => name !== stackFile && /\.(tf|tofu)(\.json)?$/.test(name)))
      return undefined;
    const { terraform: block, provider } = stack.parse(JSON.parse(read(stackFile)));
    const parts = [
      [block, Object.keys(provider)],
      [read('.terraform.lock.hcl'), read('.terraform/terraform.tfstate')],
      identity(which(terraform) ?? terraform),
      files(join(directory, '.terraform', 'providers')),
    ];
    return createHash('sha256').update(JSON.stringify(parts)).digest('hex');
  } catch {
    return undefined;
  }
}
