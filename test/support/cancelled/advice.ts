/** The commands that a failed job tells its user to run. */
import { blockIn } from '../page-blocks.js';

const indented = /^ {2,}((?:\w+=\S+ )*(?:npx|npm|docker|ssh|sudo|\S*(?:terraform|tofu) -\S+) .*)$/gm;

export function adviceIn(output: string, stack: string): string[] {
  const printed = [...new Set([...output.matchAll(indented)].map(([, command = '']) => command.trim()))];
  // plain cdktf has only Terraform's error, so its user follows the guide
  const id = /Error acquiring the state lock[^]*?locked:[\s│]+ID=([\w-]+)/.exec(output)?.[1];
  if (printed.length > 0 || id === undefined || output.includes('the Terraform state of stack')) return printed;
  const guide = blockIn('guide/team.md', 'A locked state').replaceAll('production', stack).replace('<id>', id);
  return guide.split('\n').flatMap((line) => /^[^#]+/.exec(line)?.[0]?.trim() ?? []);
}
