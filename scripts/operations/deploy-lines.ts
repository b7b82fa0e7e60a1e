/** Which of the thousand lines that cdktf prints a person wants to see. Pure. */
import { stripVTControlCharacters } from 'node:util';

/** Steps that always go before another one which tells more. */
const preliminary =
  /^✓ (all \d+ servers answer|\S+ answers|\S+ holds the rolling-update lock|\S+ can be spared|secrets handed over|settings that need no restart are the declared ones) \(/;

/** A line as Terraform prints it: cdktf colours it, and adds the construct's name behind a resource, such as `(node)`. */
export function terraformLine(printed: string): string {
  return stripVTControlCharacters(printed)
    .trimEnd()
    .replace(/(\b(?:docker|terraform)_\w+\.\w+) \((?!local-exec\))[^)]*\)/, '$1');
}

/** What is done with the line that cdktf printed, as a line of its own; undefined when it is nobody's concern. */
export function finishedIn(printed: string, prefix: string): string | undefined {
  const line = terraformLine(printed);
  const step = /\(local-exec\):\s+(✓ .+)$/.exec(line)?.[1];
  if (step !== undefined) return preliminary.test(step) ? undefined : step;
  const note = noteIn(printed);
  if (note !== undefined) return note;
  const [, server] = /docker_volume\.(\w+)_data: Destruction complete/.exec(line) ?? [];
  return server === undefined ? undefined : `✓ volume ${prefix}-${server}-data is deleted`;
}

/** What somebody has to know of backups when a deploy or a destroy has ended; undefined when the line says nothing of that. */
export function noteIn(printed: string): string | undefined {
  return /\(local-exec\):\s+(backups are encrypted: .+|its backups stay, .+)$/.exec(terraformLine(printed))?.[1];
}

/** What a line that cdktf printed tells about a step that takes long; undefined when nothing. */
export function progressIn(printed: string): string | undefined {
  const line = terraformLine(printed);
  const waiting = /\(local-exec\):\s+(waiting for .+)$/.exec(line)?.[1];
  if (waiting !== undefined) return waiting;
  const [, resource, elapsed] =
    /(docker_\w+\.\w+): Still (?:creating|destroying)\.\.\. \[(?:.*, )?(.+?) elapsed\]/.exec(line) ?? [];
  return resource === undefined ? undefined : `${resource.replace(/^docker_(\w+)\.(\w+)$/, '$1 $2')}: ${elapsed ?? ''}`;
}
