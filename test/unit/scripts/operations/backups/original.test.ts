import { expect, it } from 'vitest';
import { parseSettings } from '../../../../../cluster/settings/sources.js';
import { declarationRecord } from '../../../../../scripts/access/declaration-record.js';
import { readOriginal } from '../../../../../scripts/operations/backups/copy/original.js';
import { FakeWorld } from '../../fake-world.js';

it("a copy learns its original's networks from the servers, or else from the app's code", async () => {
  const world = new FakeWorld();
  const site = world.addCluster('db');
  const settings = parseSettings({ context: { prefix: 'db' } });
  const ofApp = { ...settings, firewall: ['10.0.7.0/24'] };
  const clues = { settings, ofApp, readStored: async () => Promise.resolve([]) };
  const networks = async () => (await world.command(site, async (live) => readOriginal(live, clues))).firewall;
  expect(await networks()).toEqual(['10.0.7.0/24']);
  site.store(declarationRecord, { version: '0.5.0', cluster: { ...site.cluster, firewall: ['10.0.1.0/24'] } });
  expect(await networks()).toEqual(['10.0.1.0/24']);
});
