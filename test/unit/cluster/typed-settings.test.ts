/** Each way to type a setting gives what its usual spelling gives, so no spelling changes a plan. */
import { describe, expect, it } from 'vitest';
import { catalogOf } from '../../../cluster/catalog.js';
import { doubtsOf } from '../../../cluster/settings/doubts.js';
import { readDuration } from '../../../cluster/settings/duration.js';
import { parseSettings } from '../../../cluster/settings/sources.js';

const fromVariable = (name: string, text: string) => parseSettings({ environment: { [name]: text } });
const fromContext = (context: Record<string, unknown>) => parseSettings({ context });

const ofRole = (settings: object) => catalogOf(fromContext({ roles: { web: { settings } } }))?.roles[0]?.settings;

describe('the name of a setting of PostgreSQL', () => {
  const typed = { DateStyle: 'ISO, DMY', Statement_Timeout: '5m', 'PG_STAT_STATEMENTS.Max': 1000 };
  const read = { datestyle: 'ISO, DMY', 'pg_stat_statements.max': '1000', statement_timeout: '5min' };

  it('may be in any case, in every place', () => {
    expect(fromContext({ postgresSettings: typed }).postgresSettings).toEqual(read);
    expect(fromVariable('PGRAFT_POSTGRES_SETTINGS', JSON.stringify(typed)).postgresSettings).toEqual(read);
    expect(ofRole(typed)).toEqual(Object.entries(read));
  });

  it.each([
    [{ postgresSettings: { FSync: 'off' } }, /"FSync" .*belongs to the cluster/],
    [{ postgresSettings: { Synchronous_Commit: 'off' } }, /belongs to the cluster/],
    [{ postgresSettings: { WAL_LEVEL: 'minimal' } }, /standbys cannot stream/],
    [{ postgresSettings: { Archive_Command: 'true' }, backup: true }, /has archive_command/],
    [{ postgresSettings: { SSL: 'off' }, tls: true }, /has ssl/],
    [{ postgresSettings: { timezone: 'UTC', TimeZone: 'CET' } }, /"TimeZone" .*the same setting as timezone; keep one/],
  ])('gets past no rule by its case: %j', (context, mistake) => {
    expect(() => fromContext(context)).toThrow(mistake);
  });
});

describe('a duration', () => {
  const s3 = { bucket: 'backups', endpoint: 'store.example.com' };
  const delayOf = (delay: string) => fromContext({ standbyOf: { cluster: 'east', s3, delay } }).standbyOf?.delay;

  it.each(['30m', '30 M', ' 30 minutes ', '0.5h', 'half an hour', '29m60s', '20 min, 9 mins and a minute'])(
    'may be %j in every place',
    (text) => {
      expect(delayOf(text)).toBe('30min');
      expect(fromContext({ maxUpgradePause: text }).maxUpgradePause).toBe(1800);
      expect(fromVariable('PGRAFT_MAX_UPGRADE_PAUSE', text).maxUpgradePause).toBe(1800);
      const { postgresSettings } = fromContext({ postgresSettings: { wal_sender_timeout: text } });
      const settings = [postgresSettings['wal_sender_timeout'], ofRole({ lock_timeout: text })?.[0]?.[1]];
      // PostgreSQL reads a fraction by itself
      for (const value of settings) expect(value).toBe(text === '0.5h' ? text : '30min');
    },
  );

  it.each([
    '',
    '30',
    'm',
    '-5m',
    '1,5h',
    '1h 30',
    '1 month',
    '2y',
    'a few minutes',
    '5 ms ago',
    '1h,',
    'constructor h',
  ])('is not %j', (text) => {
    expect(readDuration(text, 's')).toBeUndefined();
    expect(() => delayOf(text)).toThrow('such as 30min or 1h');
  });

  it('must be whole in the unit of its setting', () => {
    expect(fromContext({ backup: { days: '2 weeks' } }).backup?.days).toBe(14);
    expect(fromContext({ maxUpgradePause: '1.1h' }).maxUpgradePause).toBe(3960);
    expect(() => fromContext({ backup: { days: '36h' } })).toThrow(/"36h" .*a whole number from 1/);
    expect(() => fromContext({ maxUpgradePause: '1500ms' })).toThrow(/"1500ms" .*not whole/);
    expect(() => delayOf('1500ms')).toThrow('write whole seconds');
  });

  it.each(['60min', '60 min', '3600s', '024h', '0s'])('keeps the spelling %s, which a release has deployed', (text) => {
    expect(delayOf(text)).toBe(text);
    expect(fromContext({ postgresSettings: { lock_timeout: text } }).postgresSettings).toEqual({ lock_timeout: text });
    expect(ofRole({ lock_timeout: text })).toEqual([['lock_timeout', text]]);
  });

  it('is not looked for in a setting that may be no time', () => {
    const postgresSettings = { application_name: '30m', 'shop.cart_timeout': '30m', work_mem: '30M' };
    expect(fromContext({ postgresSettings }).postgresSettings).toEqual(postgresSettings);
  });
});

describe('a doubtful value that a release has accepted', () => {
  it('keeps its meaning, and gets a warning', () => {
    const web = { allowFrom: ['10.0.0.1', '::0'], settings: { timezone: 'UTC', TimeZone: 'CET' } };
    const settings = fromContext({ allowFrom: ['0.0.0.0'], roles: { web } });
    expect(catalogOf(settings)).toMatchObject({
      allowFrom: ['0.0.0.0/32'],
      roles: [{ settings: [['timezone', 'CET']] }],
    });
    expect(doubtsOf(settings)).toEqual([
      expect.stringMatching(/^allowFrom has 0\.0\.0\.0, .*admits nobody; write 0\.0\.0\.0\/0 for every IPv4/),
      expect.stringMatching(/^allowFrom of role "web" has ::0, .*write ::0\/0 for every IPv6/),
      expect.stringMatching(/^settings of role "web" has timezone and TimeZone, .*keep one/),
    ]);
  });

  it('is no range, and no address that a client may have', () => {
    expect(doubtsOf(fromContext({ allowFrom: ['0.0.0.0/0', '0.0.0.0/32', '::/0', '::1', '10.0.0.0'] }))).toEqual([]);
  });
});

describe('a list', () => {
  const spellings = (one: string, other: string) =>
    [',', ', ', ' ', ' , ', ',,', '\t', '\r\n'].flatMap((between) => [
      one + between + other,
      ` ${one + between + other},`,
    ]);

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
