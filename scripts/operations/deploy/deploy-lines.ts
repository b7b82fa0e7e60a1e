/** Picks the lines worth showing from the output of a deploy or destroy. Pure. */
import { stripVTControlCharacters } from 'node:util';

/** Hidden steps: a more informative one always follows. */
const preliminary =
  /^✓ (all \d+ servers answer|\S+ answers|\S+ holds the rolling-update lock|\S+ can be stopped|secrets sent|settings that need no restart are the declared ones) \(/;

export function isPreliminary(step: string): boolean {
  return preliminary.test(step);
}

/** Strips what cdktf adds to a Terraform line: colours, and the construct name after a resource, such as `(node)`. */
export function terraformLine(printed: string): string {
  return stripVTControlCharacters(printed)
    .trimEnd()
    .replace(/(\b(?:docker|terraform)_\w+\.[\w-]+) \((?!local-exec\))[^)]*\)/, '$1');
}

/** The line to show for a finished step or a note; undefined for all other output. */
export function finishedIn(printed: string, prefix: string): string | undefined {
  const line = terraformLine(printed);
  // first, because a warning may name a table that is called like a step
  const note = noteIn(printed);
  if (note !== undefined) return note;
  const step = /\(local-exec\):\s+(✓ .+)$/.exec(line)?.[1];
  if (step !== undefined) return isPreliminary(step) ? undefined : step;
  const [, server] = /docker_volume\.(\w+)_data: Destruction complete/.exec(line) ?? [];
  return server === undefined ? undefined : `✓ volume ${prefix}-${server}-data is deleted`;
}

/** The note on backups that the user must see after a deploy or destroy; undefined for all other output. */
export function noteIn(printed: string): string | undefined {
  const note =
    /\(local-exec\):\s+(backups are encrypted: .+|its backups stay, .+|warning: .+|restores from .+|[\d.]+ \w+ restored\b.*)$/;
  return note.exec(terraformLine(printed))?.[1];
}

/** The progress of a long step; undefined for all other output. */
export function progressIn(printed: string): string | undefined {
  const line = terraformLine(printed);
  const waiting =
    /\(local-exec\):\s+(waiting for .+|\d+ % of the backup copied.*|replays the WAL .+|restores once more.+)$/.exec(
      line,
    )?.[1];
  if (waiting !== undefined) return waiting;
  const [, resource, elapsed] =
    /(docker_\w+\.[\w-]+): Still (?:creating|destroying)\.\.\. \[(?:.*, )?(.+?) elapsed\]/.exec(line) ?? [];
  return resource === undefined
    ? undefined
    : `${resource.replace(/^docker_(\w+)\.([\w-]+)$/, '$1 $2')}: ${elapsed ?? ''}`;
}

/** Shows what a line of Terraform's output has finished, and what it waits for. */
export function showLines(prefix: string, print: (line: string) => void, detail?: (text: string) => void) {
  return (printed: string) => {
    const [finished, waiting] = [finishedIn(printed, prefix), progressIn(printed)];
    if (finished !== undefined) print(finished);
    if (waiting !== undefined) detail?.(waiting);
  };
}
