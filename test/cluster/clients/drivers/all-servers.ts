/** Every driver with the URL that `url --driver` prints when no address is named, which lists all servers if it can. */
import { describe, expect, it } from 'vitest';
import { wide } from '../../../support/eventually.js';
import type { ClientSite } from '../site.js';
import { prepare } from './places.js';
import { triedDrivers, type TriedDriver } from './table.js';

const askRole = "select case when pg_is_in_recovery() then 'standby' else 'primary' end where 1 = $1";

/** What the driver's program prints after its version, with its errors. */
async function answerOf({ place, command }: TriedDriver, url: string): Promise<string> {
  const program = (await prepare(place))(command, url);
  const printed = { stdout: '', stderr: '' };
  program.stdout.on('data', (text) => (printed.stdout += String(text)));
  program.stderr.on('data', (text) => (printed.stderr += String(text)));
  program.stdin.on('error', () => undefined).end(`autocommit\t${askRole}\t1\n`);
  const timer = setTimeout(() => program.kill('SIGKILL'), wide);
  await new Promise((resolve) => program.once('close', resolve));
  clearTimeout(timer);
  return printed.stdout.split('\n')[1] || printed.stderr;
}

/** Whichever server is the first of the list, a driver has to pass over it for one of the two roles. */
export function describeAllServers(site: () => ClientSite): void {
  describe.each([
    ['primary', []],
    ['standby', ['--read-only']],
  ])('the default URL for a %s', (role, options) => {
    const urls = new Map<string, string>();

    it.each(triedDrivers)('leads $name $version there', async (driver) => {
      const url = urls.get(driver.form) ?? (await site().url(...options, '--driver', driver.form));
      urls.set(driver.form, url);
      expect(await answerOf(driver, url)).toBe(`ok\t${role}`);
    });
  });
}
