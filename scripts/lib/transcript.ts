/** Logs a program's hidden output to a file, and extracts the cause if the program fails. */
import { appendFileSync, writeFileSync } from 'node:fs';
import { stripVTControlCharacters } from 'node:util';

export interface Transcript {
  /** Append a line. */
  add(line: string): void;
  /** The errors of our hooks; failing that, the lines from the first error on; failing that, the last lines. */
  excerpt(): string;
}

/** Lines in an excerpt. An error gets more, because a failed image build includes the end of the build log. */
const longest = { end: 40, error: 80 };
/** Matches a Terraform error, or an error or failed step of our commands. */
const beginsError = /^ *(│ .*)?Error: |\berror: |✗ /;
/** Matches a line of a hook, and captures its resource and text. */
const hookLine = /(terraform_data\.\w+) \(local-exec\): ?(.*)$/;

/** @param path the log file, in an existing directory; it is truncated when the first line arrives */
export function openTranscript(path: string): Transcript {
  const lines: string[] = [];
  return {
    add(printed) {
      const line = stripVTControlCharacters(printed).trimEnd();
      if (lines.length === 0) writeFileSync(path, '', { mode: 0o600 });
      lines.push(line);
      appendFileSync(path, `${line}\n`);
    },
    excerpt() {
      const errors = hookErrors(lines);
      if (errors.length > 0) return errors.join('\n');
      const first = lines.findIndex((line) => beginsError.test(line));
      const end = first === -1 ? lines.slice(-longest.end) : lines.slice(first, first + longest.error);
      return end.join('\n').trim();
    },
  };
}

/** The distinct errors that hooks printed, without the `error:` prefix. Continuation lines are indented. */
function hookErrors(lines: readonly string[]): string[] {
  const errors: string[] = [];
  let failingHook: string | undefined;
  for (const line of lines) {
    const [, resource, text = ''] = hookLine.exec(line) ?? [];
    if (resource === undefined) continue;
    if (text.startsWith('error: ')) {
      failingHook = resource;
      errors.push(text.slice('error: '.length));
    } else if (failingHook === resource && text.startsWith('    ')) {
      errors.push(`${errors.pop() ?? ''}\n${text}`);
    } else if (failingHook === resource) failingHook = undefined;
  }
  return [...new Set(errors)];
}
