/** How soon a wrong store is refused. test/extension/node/store-mistakes.test.ts shows what is said. */
import { describe, expect, it } from 'vitest';
import { mistakes, readers, useWrongStores } from '../../extension/node/wrong-stores.js';

const limit = 10_000;

describe('a mistake in the settings of an S3 store is named within ten seconds:', () => {
  const attempt = useWrongStores();

  it.each(mistakes)('%j, by the trial of a deploy', async (changed, cause) => {
    const { stderr, milliseconds } = await attempt(['pgraft-node', 'try-backups'], changed);
    expect(stderr).toContain(cause);
    expect(milliseconds).toBeLessThan(limit);
  });

  it.each(readers)('by %s', async (command, ...more) => {
    const { stderr, milliseconds } = await attempt(['pgraft-node', command], { endpoint: 'localhost:9080' }, ...more);
    expect(stderr).toContain('the store answers without TLS');
    expect(milliseconds).toBeLessThan(limit);
  });
});
