/** Vitest's global setup of the unit tests, which run the entry point outside its image. */
import { which } from '../../../base/subprocess.mjs';
import { aptInstall, mayInstall } from '../../../setup/apt.mjs';

export async function setup(): Promise<void> {
  if (which('jq') !== undefined) return;
  if (!mayInstall()) throw new Error('the unit tests need jq; install it (apt, dnf), and run them again');
  await aptInstall(['jq']);
}
