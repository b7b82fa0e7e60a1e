/** Logs a program's hidden output to a file, and extracts the cause if the program fails. */
import { appendFileSync, writeFileSync } from 'node:fs';
import { stripVTControlCharacters } from 'node:util';

export interface Transcript {
  /** Append a line. */
  add(line: string): void;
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
  return {
    add(printed) {
      const line = stripVTControlCharacters(printed).trimEnd();
      if (lines.length === 0) writeFileSync(path, '', { mode: 0o600 });
      lines.push(line);
      appendFileSync(path, `${redact(line)}\n`);
    },
    excerpt() {
      const first = lines.findIndex((line) => beginsError.test(line));
      const end = first === -1 ? lines.slice(-longest.end) : lines.slice(first, first + longest.error);
      return end.join('\n').trim();
    },
  };
}
