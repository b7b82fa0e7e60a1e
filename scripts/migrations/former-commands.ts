/** Commands that the image of 0.1.0 knows under another name. */
import type { Command, ImageAnswer } from '../access/image/client.js';

const formerNames: Readonly<Record<string, string>> = { reinit: 'copy-anew' };

/** Runs `command`, and once more under its former name if the image does not know it. */
export async function underEitherName(
  command: Command,
  run: (command: Command) => Promise<ImageAnswer>,
): Promise<ImageAnswer> {
  const answer = await run(command);
  if (answer.code !== 'unsupported') return answer;
  return run({ ...command, words: command.words.map((word) => formerNames[word] ?? word) });
}
