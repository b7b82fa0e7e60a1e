/** Runs a Terraform command that changes resources, and follows its output. */
import { randomUUID } from 'node:crypto';
import { accessSync, constants, mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { orUndefined } from '../lib/errors.js';
import { withFollowedFile } from '../lib/followed-file.js';
import { hookErrorsVariable, takeHookErrors } from '../lib/hook-errors.mjs';
import { runToCompletion, type Ended } from '../lib/interruption.js';
import { forgetInitialized } from '../lib/terraform-init.js';
import type { TerraformCall } from './run-terraform.js';

export interface Followed extends Ended {
  /** The errors of the hooks. Terraform buries them in its own errors, or suppresses them beside a sensitive value. */
  readonly causes: readonly string[];
}

export interface Follower {
  readonly onLines: (lines: readonly string[]) => void;
  /** Called with a message at the first signal, which stops Terraform gracefully. */
  readonly notify: (line: string) => void;
}

/**
 * Terraform gets no input and no terminal, so it asks no question that could be hidden. It writes to a file, because
 * Ctrl-C also ends the reader of a pipe, as in `deploy | tee log`.
 */
export async function followTerraform(
  args: readonly string[],
  { terraform, stack, env }: Pick<TerraformCall, 'terraform' | 'env'> & { readonly stack: { directory: string } },
  { onLines, notify }: Follower,
): Promise<Followed> {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-run-'));
  const errors = join(directory, 'hook-errors');
  const command = { program: terraform, args, cwd: stack.directory, env: { ...env, [hookErrorsVariable]: errors } };
  try {
    const ended = await withFollowedFile(outputPath(directory), onLines, async (output) =>
      runToCompletion({ ...command, output }, notify),
    );
    if (ended.status !== 0) forgetInitialized(stack.directory);
    return { ...ended, causes: takeHookErrors(errors) };
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

// eslint-disable-next-line image/words -- it is a path of the operator's computer, and not of an image
const sharedMemory = '/dev/shm';
/** Bytes. A container may have very little shared memory. */
const roomForOutput = 32 * 1024 ** 2;

/** In memory if possible, so that a full disk does not swallow the error which says that the state was not saved. */
function outputPath(fallback: string): string {
  const room = orUndefined(() => {
    accessSync(sharedMemory, constants.W_OK);
    const { bavail, bsize } = statfsSync(sharedMemory);
    return bavail * bsize;
  });
  return join((room ?? 0) >= roomForOutput ? sharedMemory : fallback, `pgraft-output-${randomUUID()}`);
}
