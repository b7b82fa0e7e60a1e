/** The error of pgraft-node in a temporary container, whose output is gone with the container. Pure. */
import { serverMessage } from '../../base/commands.mjs';

const mark = 'pgraft-node: ';

/** @param lines the last ones of standard error @returns undefined if pgraft-node has not said why it failed */
export function nodeErrorIn(lines: readonly string[]): string | undefined {
  const index = lines.findLastIndex((line) => line.startsWith(mark));
  const error = lines[index]?.slice(mark.length);
  if (error === undefined) return undefined;
  const pointer = /; see (its error in )?the lines? before$/;
  if (!pointer.test(error)) return serverMessage(error);
  const cause = serverMessage(error.replace(pointer, ''));
  return index === 0 ? cause : [`${cause}. The last output was:`, ...lines.slice(0, index)].join('\n  ');
}
