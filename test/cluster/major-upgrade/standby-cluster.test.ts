/** Two sites that 0.2.0 has deployed are taken over, and then go to PostgreSQL 18. The tests follow each other. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { allNotes, followNotes, writeNote } from '../sites/notes.js';
import { TwoSites } from '../sites/two-sites.js';
import { addLayer, imageOf } from './layer.js';
import { deployDeadline } from './rolled-cluster.js';

vi.setConfig({ testTimeout: 2 * deployDeadline, hookTimeout: 4 * deployDeadline });

let sites: TwoSites;
let released: unknown;

const protectedStandby = () => ({ ...sites.standby('west'), protectData: true });

function firstKeyIn(...path: string[]): unknown {
  const text = readFileSync(join(sites.app.directory, '.pgraft', ...path), 'utf8');
  return (JSON.parse(text) as { encryption: unknown }[])[0]?.encryption;
}

beforeAll(async () => {
  sites = await TwoSites.undeployed({ nodes: 1, postgresVersion: 17 });
  await sites.app.withRelease('f393f428', async () => {
    await sites.mustDeploy('east', {});
    await followNotes(sites);
  });
  released = firstKeyIn(sites.prefix('east'), 'backups.json');
  const installed = { directory: join(sites.app.directory, 'node_modules', 'pgraft-cluster') };
  addLayer(installed);
  for (const postgresVersion of [17, 18]) imageOf(installed, { postgresVersion });
});
afterAll(async () => {
  await sites.close();
});

it('a standby cluster of 0.2.0 goes on following', async () => {
  await sites.mustDeploy('west', protectedStandby());
  await writeNote(sites, 'east', 'second');
  await sites.archive('east');
  await sites.awaitAnswer('west', allNotes, 'first second');
});

it('follows the upgrade of its source despite protectData, and keeps the former key', async () => {
  await sites.mustDeploy('east', { postgresVersion: 18 });
  await writeNote(sites, 'east', 'third');
  await sites.archive('east');
  await sites.mustDeploy('west', { ...protectedStandby(), postgresVersion: 18 });
  await sites.must('west', 'follow');
  await sites.awaitAnswer('west', allNotes, 'first second third');
  await sites.awaitAnswer('west', "select current_setting('server_version_num')::int / 10000", '18');
  expect(released).toBeDefined();
  expect(firstKeyIn(sites.prefix('west'), `backups-of-${sites.prefix('east')}.json`)).toEqual(released);
});
