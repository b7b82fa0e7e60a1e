/** Each way to type a setting gives what its usual spelling gives, so no spelling changes a plan. */
import { describe, expect, it } from 'vitest';
import { parseSettings } from '../../../cluster/settings/sources.js';

const fromVariable = (name: string, text: string) => parseSettings({ environment: { [name]: text } });
const fromContext = (context: Record<string, unknown>) => parseSettings({ context });

describe('a list', () => {
  const spellings = (one: string, other: string) =>
    [',', ', ', ' ', ' , ', ',,', '\t', '\r\n'].flatMap((between) => [one + between + other, ` ${one + between + other},`]);

  it.each([
    ['PGRAFT_ALLOW_FROM', 'allowFrom', '10.1.0.0/16', 'fd00::/8'],
    ['PGRAFT_PACKAGES', 'packages', 'postgresql-17-cron', 'postgresql-17-pgvector'],
    ['PGRAFT_PRELOAD_LIBRARIES', 'preloadLibraries', 'pg_cron', 'auto_explain'],
    ['PGRAFT_REPORT_REPLICAS', 'reportReplicas', 2, 3],
  ])('in %s may have commas or spaces', (variable, key, one, other) => {
    for (const text of spellings(String(one), String(other)))
      expect(fromVariable(variable, text), text).toEqual(fromContext({ [key]: [one, other] }));
  });

  it('of machines or of times is read alike', () => {
    for (const text of spellings('root@192.0.2.1', 'root@192.0.2.2'))
      expect(fromVariable('PGRAFT_HOSTS', text).hosts).toMatchObject({ 2: { ssh: 'root@192.0.2.2' } });
    for (const schedule of [...spellings('02:00', '14:00'), '02: 00, 14 :00'])
      expect(fromContext({ backup: { schedule } }).backup?.schedule).toBe('02:00,14:00');
  });

  it('of databases to drop is not split within a name', () => {
    expect(fromVariable('PGRAFT_DROP_DATABASES', 'old shop, crm,').dropDatabases).toEqual(['old shop', 'crm']);
  });

  it.each([' ', ','])('that is only %j does not unload the libraries', (text) => {
    expect(() => fromVariable('PGRAFT_PRELOAD_LIBRARIES', text)).toThrow('not a list of names');
  });
});
