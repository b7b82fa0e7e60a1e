/**
 * Prepares a machine for `npm start` and `npm test`: npm packages, Terraform, a Docker engine with the base image, and
 * a Docker provider. It has no dependencies, because it runs before `npm ci`.
 *
 * Each step prints one line with its result and duration. With nothing to do, setup takes well under a second.
 */
import { join } from 'node:path';
import { declaresHosts, declaresImageRepository } from './base/declared-hosts.mjs';
import { programDirectory, projectDirectory } from './base/directories.mjs';
import { ensureBaseImage, ensureEngine } from './setup/docker.mjs';
import { withLock } from './base/lock.mjs';
import { ensurePackages } from './setup/packages.mjs';
import { ensureProvider } from './setup/provider.mjs';
import { Report } from './setup/report.mjs';
import { checkNode } from './base/requirements.mjs';
import { endCommandsOnSignals } from './base/subprocess.mjs';
import { findTerraform } from './setup/terraform.mjs';

const root = projectDirectory;
const report = new Report();
endCommandsOnSignals();
// The servers use this machine's native platform.
delete process.env['DOCKER_DEFAULT_PLATFORM'];

try {
  await report.step('Node.js', () => checkNode(process.versions.node));
  await withLock(join(root, '.pgraft', 'setup.lock'), setUp, (line) => {
    report.note('lock', line);
  });
} catch (error) {
  report.failure(error);
}
process.exitCode = report.failed ? 1 : 0;

/** The three chains are independent and mostly wait for different things, so they run in parallel. */
async function setUp() {
  const chains = await Promise.allSettled([
    report.step('npm packages', (note) => ensurePackages(programDirectory, note)),
    setUpDocker(),
    report
      .step('Terraform', () => findTerraform(root))
      .then(() => report.step('Docker provider', (note) => ensureProvider(root, note))),
  ]);
  for (const chain of chains) if (chain.status === 'rejected') report.failure(chain.reason);
}

async function setUpDocker() {
  if (declaresHosts(root)) {
    await report.step('Docker', () => 'on the machines of hosts');
    return;
  }
  await report.step('Docker', (note) => ensureEngine(root, note));
  // only an image that the registry lacks is built, and that build pulls its base image itself
  if (!declaresImageRepository(root)) await report.step('base image', (note) => ensureBaseImage(note));
}
