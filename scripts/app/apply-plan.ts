/** Applies the saved plan of a user's stack, with all of Terraform's output or with only what matters on a terminal. */
import { randomUUID } from 'node:crypto';
import { accessSync, constants, statfsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { InterruptedError, orUndefined, UserError } from '../lib/errors.js';
import { withFollowedFile } from '../lib/followed-file.js';
import { hookErrorsVariable, takeHookErrors } from '../lib/hook-errors.mjs';
import { runToCompletion, type Ended } from '../lib/interruption.js';
import { hasColours, openProgress } from '../lib/progress.js';
import { terminalLines } from '../lib/terminal-text.js';
import type { DeployLog } from './deploy-log.js';
import type { AppPlan } from './plan-app.js';
import { shownOfApply } from './quiet-lines.js';

type SavedPlan = Pick<AppPlan, 'terraform' | 'env' | 'file' | 'own'> & {
  readonly stack: Pick<AppPlan['stack'], 'name' | 'directory'>;
};

/**
 * Terraform refuses the plan if the state has changed since. It gets no input and no terminal, so it asks no question
 * that could be hidden.
 *
 * @param log takes the routine lines. Without it, Terraform writes directly to the output of this process.
 * @throws UserError when Terraform fails; InterruptedError
 */
export async function applyPlan(plan: SavedPlan, log?: DeployLog): Promise<void> {
  const { status, interruptedBy, causes, lacksError } = await (log ? applyQuietly(plan, log) : applyVerbosely(plan));
  if (log) console.log(`\n${log.whereabouts()}`);
  if (status === 0) return;
  if (interruptedBy !== undefined)
    throw new InterruptedError(interruptedBy, 'interrupted: what was made so far stays; the next deploy resumes');
  const advice = lacksError
    ? 'it has shown no error. Its output may have been lost, as on a full disk, and its state may not have been saved. ' +
      `Before you deploy again, check the free space, and look for errored.tfstate in ${plan.stack.directory}`
    : 'see the error above';
  const failure = `${plan.terraform} apply of stack ${plan.stack.name} failed; ${advice}`;
  throw new UserError([...causes, failure].join('\n'));
}

interface Applied extends Ended {
  /** The errors of the hooks. Terraform buries them in its own errors, or suppresses them beside a sensitive value. */
  readonly causes: readonly string[];
  /** Terraform's output was read, and had no error. */
  readonly lacksError: boolean;
}

function commandFor({ terraform, stack, env, file }: SavedPlan, colours: boolean) {
  const args = ['apply', '-input=false', ...(colours ? [] : ['-no-color']), file];
  return { program: terraform, args, cwd: stack.directory, env, terraform };
}

async function applyVerbosely(plan: SavedPlan): Promise<Applied> {
  const command = commandFor(plan, hasColours(process.stdout.isTTY, plan.env));
  return { ...(await runToCompletion(command, console.error)), causes: [], lacksError: false };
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

async function applyQuietly(plan: SavedPlan, log: DeployLog): Promise<Applied> {
  const progress = openProgress(process.stdout, process.stderr);
  const hidden: string[] = [];
  let isInterrupted = false;
  let lacksError = true;
  const showHidden = () => {
    if (isInterrupted || hidden.length === 0) return;
    progress.print(
      ['The deploy has failed. These lines of Terraform were hidden:', ...hidden.splice(0), ''].join('\n'),
    );
  };
  const show = (lines: readonly string[]) => {
    log.add(lines);
    for (const text of lines.map(terminalLines)) {
      // Terraform prints its errors last, and they should stay last
      if (text.startsWith('Error: ')) {
        showHidden();
        lacksError = false;
      }
      const { line, detail } = shownOfApply(text, plan.own);
      if (line === undefined) hidden.push(text);
      else progress.print(line);
      if (detail !== undefined) progress.detail(detail);
    }
  };
  const notify = (line: string) => {
    isInterrupted = true;
    progress.print(line);
  };
  // the plan's directory is private, and is removed afterwards
  const directory = dirname(plan.file);
  const errors = join(directory, 'hook-errors');
  const command = commandFor({ ...plan, env: { ...plan.env, [hookErrorsVariable]: errors } }, false);
  progress.working('Terraform applies the plan');
  try {
    const ended = await withFollowedFile(outputPath(directory), show, async (output) =>
      runToCompletion({ ...command, output }, notify),
    );
    if (ended.status !== 0) showHidden();
    return { ...ended, causes: takeHookErrors(errors), lacksError };
  } finally {
    progress.end();
  }
}
