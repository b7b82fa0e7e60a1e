import { describe, expect, it } from 'vitest';
import { readProtection } from '../../../../scripts/access/protection.js';
import { problemsOf } from '../../../../scripts/status/health.js';
import { readProtectionView } from '../../../../scripts/status/protection.js';
import type { Sql } from '../../../../scripts/access/sql.js';
import { statusPage } from '../../../../scripts/status/status-page.js';
import { dockerAnswering, healthyView } from '../fakes.js';

const volumes = ['pgraft-primary-data', 'pgraft-replica1-data'];
const all = { 'pgraft-primary-data': 'running', 'pgraft-replica1-data': 'running', 'pgraft-backups': 'running' };

/** @param holders the state of each volume's holder */
async function viewWith(holders: Readonly<Record<string, string>>, marked: boolean, view = healthyView(2)) {
  const stdout = Object.entries(holders)
    .map(([volume, state]) => `holder\tid\tpgraft\t${volume}\t5432\t${state}\n`)
    .join('');
  const held = await readProtection(
    'pgraft',
    dockerAnswering(() => stdout),
  );
  const sql = { query: async () => Promise.resolve([{ marked }]) } as unknown as Sql;
  return { ...view, protection: await readProtectionView(view, { holders: held.holders, sql, volumes, deadline: 1 }) };
}

describe('the status', () => {
  it('says nothing of a cluster that is not protected', async () => {
    expect(statusPage(await viewWith({}, false))).not.toMatch(/protect/i);
  });

  it('shows that a cluster is protected', async () => {
    const view = await viewWith(all, true);
    expect(statusPage(view)).toContain('Data protection: on');
    expect(problemsOf(view)).toEqual([]);
  });

  it('learns from the servers that all holders are gone, and names the fix', async () => {
    const view = await viewWith({}, true);
    expect(view.protection?.exposed).toEqual(Object.keys(all));
    expect(statusPage(view)).toContain('Data protection: incomplete');
    expect(problemsOf(view).join()).toMatch(/npm start repairs that$/);
  });

  it('does not count a stopped holder, which a prune would remove', async () => {
    const view = await viewWith({ ...all, 'pgraft-replica1-data': 'exited' }, false);
    expect(view.protection?.exposed).toEqual(['pgraft-replica1-data']);
  });

  it('does not miss the holder of a server that has left', async () => {
    const shrunk = { ...healthyView(2), members: healthyView(1).members };
    const view = await viewWith({ 'pgraft-primary-data': 'running', 'pgraft-backups': 'running' }, true, shrunk);
    expect(view.protection?.exposed).toEqual([]);
  });
});
