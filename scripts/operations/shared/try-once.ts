/** One trial of an image's command, in a container of its own. */
import { dockerOn, type Engine } from '../../access/engine.js';
import type { TemporaryContainer } from '../../access/temporary-container.js';
import { merged, type Findings } from '../../preflight/findings.js';

const deadline = 300_000;

/** @returns undefined if it passes */
export async function tryOnce(
  container: TemporaryContainer,
  input: string,
  engine: Engine,
): Promise<Findings | undefined> {
  const { ok, problem } = await engine.runContainer(container, { input, deadline });
  if (ok) return undefined;
  const [, complaint] = /(?:^|; )pgraft-node: (.*)$/.exec(problem) ?? [];
  const where = engine.machine === undefined ? '' : `on ${engine.name}, `;
  if (complaint !== undefined) return merged({ refusals: [`${where}${complaint}`] });
  return merged({
    unanswered: [`${where}the settings could not be tried: ${problem}; see "${dockerOn(engine)} info"`],
  });
}
