import { describe, expect, it } from 'vitest';
import { hookCluster } from '../../../cluster/container-definition.js';
import { limitConflict } from '../../../cluster/settings/limit-conflict.js';
import { limitChanges, standbyLimits } from '../../../cluster/settings/postgres.js';
import { parseSettings } from '../../../cluster/settings/sources.js';

type Context = Record<string, unknown>;

function changesBetween(before: Context, after: Context) {
  const [from, to] = [before, after].map((context) => hookCluster(parseSettings({ context }), 'i:1').limits);
  return limitChanges(standbyLimits.map((name) => ({ name, from: from?.[name], to: to?.[name] })));
}

/** The settings of a user who pastes one step of the refusal. */
function pasted(step = ''): Context {
  const [, entries = '', other = ''] = /^(.*) in postgresSettings(?: and (?:no maxConsumers|(.*)))?$/.exec(step) ?? [];
  return { postgresSettings: JSON.parse(`{${entries}}`) as unknown, ...(JSON.parse(`{${other}}`) as Context) };
}

describe('the refusal of limits that are raised and lowered at once', () => {
  it.each<[Context, Context]>([
    [{}, { postgresSettings: { max_connections: 200, max_worker_processes: 8 } }],
    [{ postgresSettings: { max_connections: 300 } }, { postgresSettings: { max_locks_per_transaction: 128 } }],
    [{}, { maxConsumers: 5, postgresSettings: { max_connections: 50 } }],
    [{ maxConsumers: 40 }, { maxConsumers: 1, postgresSettings: { max_connections: 200 } }],
    [{ maxConsumers: 40 }, { postgresSettings: { max_connections: 200 } }],
  ])('has two steps that are accepted, and lead from %j to %j', (before, after) => {
    const refusal = limitConflict(changesBetween(before, after), 2) ?? '';
    const [, first, second] = /two deploys: first with (.*), then with (.*)$/.exec(refusal) ?? [];
    const { raised, lowered } = changesBetween(before, after);
    expect(changesBetween(before, pasted(first))).toMatchObject({ raised, lowered: [] });
    expect(changesBetween(pasted(first), pasted(second))).toMatchObject({ raised: [], lowered });
  });
});
