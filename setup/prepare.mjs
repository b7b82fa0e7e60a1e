/** npm's `prepare`: builds all of dist/, for a tarball or an install from git. */
import { join, sep } from 'node:path';
import { programDirectory } from '../base/directories.mjs';
import { ensureBuilt, removeFormer } from './dist.mjs';

const { npm_command: command = '', INIT_CWD: calledIn = '' } = process.env;
// npx links the checkout that it is called in, which runs this before the launcher has installed a compiler
const isOwnNpx = command === 'exec' && join(calledIn, sep).startsWith(programDirectory);

for (const target of isOwnNpx ? [] : /** @type {const} */ (['cli', 'app', 'lib'])) {
  await ensureBuilt(target);
  // only for a tarball, because a running deploy may still load them
  if (['pack', 'publish'].includes(command)) removeFormer(target);
}
