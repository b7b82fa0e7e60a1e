/** One trial of an image's command, in a container of its own. */
import { dockerOn, type Engine } from '../../access/engine.js';
import type { TemporaryContainer } from '../../access/temporary-container.js';
import { answerOf } from '../../access/image/client.js';
import { merged, type Findings } from '../../preflight/findings.js';

const deadline = 300_000;

/** @returns undefined if it passes */
export async function tryOnce(
  container: TemporaryContainer,
  input: string,
  engine: Engine,
): Promise<Findings | undefined> {
  const { ok, problem, cause } = answerOf(await engine.runContainer(container, { input, deadline }));
  if (ok) return undefined;
  const where = engine.machine === undefined ? '' : `on ${engine.name}, `;
  if (cause !== problem) return merged({ refusals: [`${where}${cause}`] });
  return merged({
    unanswered: [`${where}the settings could not be tried: ${problem}; see "${dockerOn(engine)} info"`],
  });
}
