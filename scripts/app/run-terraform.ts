/** Runs Terraform in a stack of an app, for its output. */
import type { ChildProcess } from 'node:child_process';
import { relative } from 'node:path';
import { reportsLoss } from '../../cluster/marker.js';
import { catchingSignals } from '../lib/cancellation.js';
import { outliveOutput } from '../lib/command.js';
import { UserError } from '../lib/errors.js';
import { projectDirectory } from '../lib/paths.js';
import { $, outcomeOf, type Ended } from '../lib/shell.js';
import { forgetInitialized } from '../lib/terraform-init.js';
import { terraformErrors } from '../lib/terraform-plan.js';
import type { Stack } from './run-app.js';
import { lockedState } from './state-lock.js';

/** The user's other resources and providers may be slow. */
const usualLimit = 1_800_000;

export interface TerraformCall {
  readonly terraform: string;
  readonly stack: Stack;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** At a signal, Terraform is asked to stop, and is waited for. A command that locks the state needs that. @default false */
  readonly stopsGracefully?: boolean;
  /** Milliseconds. @default - half an hour */
  readonly limit?: number;
}

/** @returns its standard output @throws UserError when it fails; InterruptedError */
export async function runTerraform(args: readonly string[], call: TerraformCall): Promise<string> {
  const { terraform, stack, env, stopsGracefully = false, limit = usualLimit } = call;
  const what = `${terraform} ${args[0] ?? ''}`;
  const start = () =>
    $({ cwd: stack.directory, env, timeout: limit, input: '', detached: stopsGracefully })`exec ${terraform} ${args}`;
  const output = await (stopsGracefully ? stoppingGracefully(start) : start());
  const { ok, stdout, problem } = outcomeOf(output, what, limit);
  const errors = terraformErrors(output.stderr);
  // Terraform saves a plan that the marker refuses, and the review explains it
  if (ok || reportsLoss(errors)) return stdout;
  forgetInitialized(stack.directory);
  const directory = relative(projectDirectory, stack.directory);
  throw new UserError(
    lockedState(output.stderr, { name: stack.name, directory, terraform }) ??
      `${what} of stack ${stack.name} failed: ${errors || problem}`,
  );
}

/** If this process ended at a signal, Terraform would die of its broken pipe, and leave the state locked. */
async function stoppingGracefully(
  start: () => Promise<Ended> & { readonly child: ChildProcess | undefined },
): Promise<Ended> {
  outliveOutput();
  return catchingSignals(async ({ end, insist }) => {
    const running = start();
    for (const request of [end, insist]) request.addEventListener('abort', () => running.child?.kill('SIGINT'));
    const output = await running;
    end.throwIfAborted();
    return output;
  });
}
