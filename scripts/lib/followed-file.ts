/**
 * Takes a child process's output through a file instead of a pipe. Terraform dies when it writes to a pipe whose reader
 * has been killed, and then neither saves nor unlocks its state. It can always write to a file.
 */
import { closeSync, openSync, readSync, rmSync } from 'node:fs';
import { StringDecoder } from 'node:string_decoder';

/** Milliseconds. */
const readEvery = 50;

/**
 * Runs `work`, and passes on the lines that are written to the file descriptor which it gets.
 *
 * @param path where to create the file. It is unlinked at once, so that no kill leaves the output on the disk.
 */
export async function withFollowedFile<T>(
  path: string,
  onLines: (lines: readonly string[]) => void,
  work: (descriptor: number) => Promise<T>,
): Promise<T> {
  const descriptor = openSync(path, 'ax+', 0o600);
  rmSync(path);
  const [buffer, decoder] = [Buffer.alloc(65_536), new StringDecoder()];
  let position = 0;
  let unfinished = '';
  const read = () => {
    for (let count; (count = readSync(descriptor, buffer, 0, buffer.length, position)) > 0; position += count) {
      const lines = `${unfinished}${decoder.write(buffer.subarray(0, count))}`.split('\n');
      unfinished = lines.pop() ?? '';
      onLines(lines);
    }
  };
  const timer = setInterval(read, readEvery);
  try {
    return await work(descriptor);
  } finally {
    clearInterval(timer);
    read();
    if (unfinished !== '') onLines([unfinished]);
    closeSync(descriptor);
  }
}
