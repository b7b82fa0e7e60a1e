/** Installs the npm packages alone, for the checks that need neither Docker nor Terraform. */
import { join } from 'node:path';
import { programDirectory } from '../base/directories.mjs';
import { withLock } from '../base/lock.mjs';
import { ensurePackages } from './packages.mjs';
import { Report } from './report.mjs';

const report = new Report();
const lock = join(programDirectory, '.pgraft', 'setup.lock');
try {
  await report.step('npm packages', (note) => withLock(lock, () => ensurePackages(programDirectory, note), note));
} catch {
  process.exitCode = 1; // the step has printed why
}
