/** Asks the user at a terminal. */
import { createInterface, type Interface } from 'node:readline/promises';
import { Writable } from 'node:stream';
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
  return (await answerAt(createInterface({ input: process.stdin, output }), question, interrupted)).trim();
}

/** Like ask(), but the terminal does not show the answer, and its spaces are kept. */
export async function askSecret(question: string, { output, interrupted }: Parameters<typeof ask>[1]): Promise<string> {
  const nowhere = new Writable({
    write: (_chunk, _encoding, done) => {
      done();
    },
  });
  // first, because this turns the terminal's own echo off
  const terminal = createInterface({ input: process.stdin, output: nowhere, terminal: true });
  output.write(question);
  return answerAt(terminal, '', interrupted).finally(() => output.write('\n'));
}

async function answerAt(terminal: Interface, question: string, interrupted: string): Promise<string> {
  const given = terminal.question(question);
  // readline receives Ctrl-C as a key and not as a signal; Ctrl-D closes the input without an answer
  const givenUp = new Promise<never>((_, reject) => {
    const end = () => {
      reject(new InterruptedError('SIGINT', `interrupted: ${interrupted}`));
    };
    terminal.once('SIGINT', end).once('close', end);
  });
  try {
    return await Promise.race([given, givenUp]);
  } finally {
    terminal.close();
  }
}
