/** When there is no use in waiting for a server any longer. */
import type { Clock } from '../lib/clock.js';
import { debounce } from '../lib/debounce.js';
import type { NodeAnswer } from '../status/node-state.js';

/** Milliseconds of crash looping after which a server is not expected to recover. */
const crashing = 10_000;

/** @returns a function that takes each state of a server, and returns the reason once the server refuses to start */
export function openRefusal(clock: Clock): (answer: NodeAnswer | undefined) => string | undefined {
  const lasts = debounce(crashing, clock);
  return (answer) => {
    if (answer?.asked !== true) return undefined;
    const { phase, reason, message } = answer.state;
    if (phase === 'refused') return message;
    return lasts(reason === 'crashing') ? message : undefined;
  };
}
