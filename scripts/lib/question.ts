/** Asks the user at a terminal. */
import { createInterface } from 'node:readline/promises';
import { InterruptedError } from './errors.js';

/**
 * @param interrupted what to say of the cluster after Ctrl-C or Ctrl-D
 * @returns the answer, trimmed
 * @throws InterruptedError
 */
export async function ask(
  question: string,
  { output, interrupted }: { readonly output: NodeJS.WriteStream; readonly interrupted: string },
): Promise<string> {
  const terminal = createInterface({ input: process.stdin, output });
  const given = terminal.question(question);
  // readline receives Ctrl-C as a key and not as a signal; Ctrl-D closes the input without an answer
  const givenUp = new Promise<never>((_, reject) => {
    const end = () => {
      reject(new InterruptedError('SIGINT', `interrupted: ${interrupted}`));
    };
    terminal.once('SIGINT', end).once('close', end);
  });
  try {
    return (await Promise.race([given, givenUp])).trim();
  } finally {
    terminal.close();
  }
}
