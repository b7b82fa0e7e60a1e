/** The URLs of a cluster that requires TLS, with the real drivers. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { authorityVariableOf, type Driver } from '../../../scripts/status/driver-urls.js';
import { issued, writeIdentity } from '../../support/certificates.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { runClient } from './installed.js';
import { ClientSite } from './site.js';
import { addresses, programs, roles } from './url-forms.js';

let site: ClientSite;

beforeAll(async () => {
  site = await ClientSite.open({ tls: true, requireTls: true });
  await site.start();
});
showLogsOfFailed(() => site.project);
afterAll(async () => {
  await site.close();
});

async function runTrusting(ca: string, driver: Driver, command: readonly string[], among: readonly string[][]) {
  const urls = await Promise.all(among.map(async (address) => site.url(...address, '--driver', driver, '--ca', ca)));
  const variable = authorityVariableOf(driver);
  return runClient([...(variable === undefined ? [] : ['env', `${variable}=${ca}`]), ...command, ...urls]);
}

it.each(programs)('lead %s to the right server at every address', async (driver, commands) => {
  for (const command of commands)
    expect((await runTrusting(site.project.file('ca.crt'), driver, command, addresses)).output).toBe(roles);
});

it.each(programs)("have %s refuse another CA's certificate", async (driver, commands) => {
  const { ca } = writeIdentity(site.project.directory, await issued());
  for (const command of commands) {
    const { status, output } = await runTrusting(ca, driver, command, [['--session']]);
    expect(status).not.toBe(0);
    expect(output).toMatch(/certificate/i);
  }
});
