/** npm's `prepare`: builds all of dist/, for a tarball or an install from git. */
import { ensureBuilt, removeFormer } from './dist.mjs';

for (const target of /** @type {const} */ (['cli', 'app', 'lib'])) {
  await ensureBuilt(target);
  removeFormer(target);
}
