/** The source files of the entry point, for the tests that read its text. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

const directory = join(import.meta.dirname, '../../../images/server/node');

/** `file` is the path below images/server/node, such as `loop/run.sh`. */
export const entryPointFiles = readdirSync(directory, { recursive: true, encoding: 'utf8' })
  .filter((file) => statSync(join(directory, file)).isFile())
  .sort()
  .map((file) => ({ file, content: readFileSync(join(directory, file), 'utf8') }));

/** The programs in bash, and the files that they source. */
export const shellFiles = entryPointFiles.filter(({ file }) => file.endsWith('.sh') || file.startsWith('pgraft-'));
