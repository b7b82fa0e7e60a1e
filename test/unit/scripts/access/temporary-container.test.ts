import { expect, it } from 'vitest';
import { runArguments } from '../../../../scripts/access/temporary-container.js';

it("keeps a temporary container's output from the engine's logging driver", () => {
  expect(runArguments({ image: 'i:1', command: ['list-passwords'] }).join(' ')).toMatch(/ --log-driver none .*i:1 /);
});
