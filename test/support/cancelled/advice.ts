/** The commands that a failed job tells its user to run. */
import { expect } from 'vitest';
import { blockIn } from '../page-blocks.js';
import type { Job } from './job.js';

/** One may remove a lock, and one adopt. */
const mostRounds = 2;
const indented = /^ {2,}((?:\w+=\S+ )*(?:npx|npm|docker|ssh|sudo|\S*(?:terraform|tofu) -\S+) .*)$/gm;

export function adviceIn(output: string, stack: string): string[] {
  const printed = [...new Set([...output.matchAll(indented)].map(([, command = '']) => command.trim()))];
  // plain cdktf has only Terraform's error, so its user follows the guide
  const id = /Error acquiring the state lock[^]*?locked:[\s│]+ID=([\w-]+)/.exec(output)?.[1];
  if (printed.length > 0 || id === undefined || output.includes('the Terraform state of stack')) return printed;
  const guide = blockIn('guide/team.md', 'A locked state').replaceAll('production', stack).replace('<id>', id);
  return guide.split('\n').flatMap((line) => /^[^#]+/.exec(line)?.[0]?.trim() ?? []);
}

/** Runs a job of that stack, and the commands that it prints if it fails, until it succeeds. */
export async function rerunAsAdvised(
  stack: string,
  run: () => Promise<Job>,
  type: (command: string) => Promise<Job>,
): Promise<void> {
  for (let round = 0; ; round += 1) {
    const { status, output } = await run();
    if (status === 0) return;
    const commands = adviceIn(output, stack);
    expect(commands.length > 0 && round < mostRounds, `the advice leads nowhere:\n${output.slice(-3_000)}`).toBe(true);
    for (const command of commands) {
      const ended = await type(command);
      // that only prepares the stack's directory, whatever its verdict
      if (!command.includes(' plan --state-only')) expect(ended.status, `${command}\n${ended.output}`).toBe(0);
    }
  }
}
