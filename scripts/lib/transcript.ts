/** Logs a program's hidden output to a file, and extracts the cause if the program fails. */
import { appendFileSync, writeFileSync } from 'node:fs';
import { stripVTControlCharacters } from 'node:util';
import { messageOf } from './errors.js';

export interface Transcript {
  /** Append a line. Never throws, because a full disk must not end the command while the program runs. */
  add(line: string): void;
  /** Why the file lacks lines; undefined if it has all. */
  failure(): string | undefined;
  /** The lines from the first error on; failing that, the last lines. */
  excerpt(): string;
}

/** Lines in an excerpt. An error gets more, because a failed image build includes the end of the build log. */
const longest = { end: 40, error: 80 };
/** Matches a Terraform error, or an error or failed step of our commands. */
const beginsError = /^ *(│ .*)?Error: |\berror: |✗ /;

/**
 * @param path the log file, in an existing directory; it is truncated when the first line arrives
 * @param redact gives the form in which the file has a line
 */
export function openTranscript(path: string, redact: (line: string) => string = String): Transcript {
  const lines: string[] = [];
  let failure: string | undefined;
  return {
    add(printed) {
      const line = stripVTControlCharacters(printed).trimEnd();
      lines.push(line);
      const kept = redact(line);
      try {
        if (lines.length === 1) writeFileSync(path, '', { mode: 0o600 });
        appendFileSync(path, `${kept}\n`, { mode: 0o600 });
      } catch (error) {
        failure ??= messageOf(error);
      }
    },
    failure: () => failure,
    excerpt() {
      const first = lines.findIndex((line) => beginsError.test(line));
      const end = first === -1 ? lines.slice(-longest.end) : lines.slice(first, first + longest.error);
      return end.join('\n').trim();
    },
  };
}
