/** Explains a locked Terraform state of a user's stack. Only the user can tell that its holder is dead. Pure. */
import { commandName } from '../../base/commands.mjs';
import { quote } from '../lib/shell.js';

export interface LockedStack {
  readonly name: string;
  /** Where Terraform runs, relative to the project's directory. */
  readonly directory: string;
  readonly terraform: string;
}

/** The error message, if Terraform's `stderr` says that another run has the lock. A refused login names no lock. */
export function lockedState(stderr: string, { name, directory, terraform }: LockedStack): string | undefined {
  const [, text = ''] = /Error acquiring the state lock([^]*)/.exec(stderr) ?? [];
  const info = (key: string) => new RegExp(`^ +${key}: +(\\S.*)$`, 'm').exec(text)?.[1]?.trim();
  // The HTTP backend and HCP Terraform name the lock in their sentence. Their "Lock Info" may be of the refused attempt.
  const id = /(?:locked:\s+ID=|lock\s+ID:\s+")([^\s"]+)/.exec(text)?.[1] ?? info('ID');
  if (id === undefined) return undefined;
  const holder = id === info('ID') ? `${info('Who') ?? 'another run'} since ${info('Created') ?? '?'}` : 'another run';
  const locked = `the Terraform state of stack ${name} is locked by ${holder}`;
  // the lock of a local state ends with its process
  if (text.includes('resource temporarily unavailable')) return `${locked}; run this again when that has ended`;
  return [
    `${locked}. Wait for it to end: two deploys at once can damage the cluster and the state.`,
    'A killed job leaves its lock behind. Only if no job and no colleague deploys this stack now, remove the lock, and run this again.',
    "In any checkout, with this run's variables for the backend, the first command prepares the directory for the second:",
    `  ${commandName('plan', '--state-only', '--stack', quote(name))}`,
    `  ${[terraform, `-chdir=${directory}`, 'force-unlock', '-force', id].map(quote).join(' ')}`,
  ].join('\n');
}
