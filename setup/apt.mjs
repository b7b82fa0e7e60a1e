/** Installs Debian packages, where setup may. */
import { readFileSync } from 'node:fs';
import { run, which } from '../base/subprocess.mjs';

/** Whether we may install with apt: root on Debian or Ubuntu. */
export function mayInstall() {
  return process.getuid?.() === 0 && which('apt-get') !== undefined && isDebianLike(readOsRelease());
}

function readOsRelease() {
  try {
    return readFileSync('/etc/os-release', 'utf8');
  } catch {
    return '';
  }
}

/** @param {string} osRelease the content of /etc/os-release */
export function isDebianLike(osRelease) {
  const id = /^ID="?([\w.-]+)"?$/m.exec(osRelease)?.[1];
  return id === 'debian' || id === 'ubuntu';
}

/**
 * Install Debian packages; only when `mayInstall()`.
 *
 * @param {readonly string[]} packages
 */
export async function aptInstall(packages) {
  const fix = 'see that the Debian mirror of this machine works (`apt-get update`), then run this again';
  const env = { DEBIAN_FRONTEND: 'noninteractive' };
  // another apt on this machine holds a lock for a while: wait for it
  const wait = ['-o', 'DPkg::Lock::Timeout=120'];
  await run('apt-get', [...wait, 'update', '-q'], { seconds: 180, fix, env });
  await run('apt-get', [...wait, 'install', '-q', '-y', '--no-install-recommends', ...packages], {
    seconds: 600,
    fix,
    env,
  });
}
