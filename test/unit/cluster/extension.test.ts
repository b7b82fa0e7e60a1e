import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { extensionVersion } from '../../../cluster/extension.js';

it('reruns the hook Join for the version of the extension that the image has', () => {
  const control = readFileSync(join(import.meta.dirname, '../../../images/server/pgraft/pgraft.control'), 'utf8');
  expect(control).toContain(`default_version = '${extensionVersion}'\n`);
});
