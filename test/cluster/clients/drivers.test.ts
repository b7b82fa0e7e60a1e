/**
 * Every driver of the guide's table, with the URL that is printed for it, under concurrency and through a switchover.
 * Applications that keep state in their sessions then use the same cluster.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { describeApplications, poolSize } from './applications/suite.js';
import { describeAllServers } from './drivers/all-servers.js';
import { prepare } from './drivers/places.js';
import { triedAddresses, triedDrivers } from './drivers/table.js';
import { tryDrivers, type Outcome } from './drivers/trial.js';
import { ClientSite } from './site.js';

let site: ClientSite;
let outcomes: Outcome[];

beforeAll(async () => {
  site = await ClientSite.open({ pooler: { connections: poolSize } });
  const { project } = site;
  const places = new Set(triedDrivers.map(({ place }) => place));
  await Promise.all([...places].map(prepare));
  await project.mustStart();
  outcomes = await tryDrivers(triedDrivers, {
    url: async (...options) => site.url(...options),
    async switchover() {
      const before = await project.primary();
      const { status, output } = await project.npm('switchover');
      expect(status, output).toBe(0);
      expect(await project.primary()).not.toBe(before);
    },
  });
}, 20 * 60_000);
showLogsOfFailed(() => site.project);
afterAll(async () => {
  await site.close();
});

describe.each(triedDrivers.map((driver) => [driver.name, driver.version, driver] as const))(
  '%s %s',
  (_, version, driver) => {
    it.each(Object.keys(triedAddresses))('gets right answers and loses no commit at the %s', (address) => {
      const outcome = outcomes.find((one) => one.driver === driver && one.address === address);
      expect(outcome?.findings).toEqual({});
      // 3.3 stands for 3.3.11
      expect(outcome?.version).toMatch(new RegExp(`^${version.replace(/^[\d.]+/, '$&(\\.\\d+)*')}$`));
    });
  },
);

describeAllServers(() => site);
describeApplications(async (...options) => site.url(...options));
