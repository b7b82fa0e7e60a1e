import fc from 'fast-check';
import { IANAZone } from 'luxon';
import { describe, expect, it } from 'vitest';
import {
  recoveryTargetLine,
  recoveryTargetText,
  parseRecoveryTarget,
  parseRestorePoint,
  restoreAnnouncement,
} from '../../../../../scripts/operations/backups/recovery-target.js';

const at = (text: string) => {
  const moment = parseRecoveryTarget(text);
  return moment.kind === 'time' ? new Date(moment.at).toISOString() : moment.kind;
};

describe('a recovery target', () => {
  it.each([
    ['2026-12-21 18:00:00Z', '2026-12-21T18:00:00.000Z'],
    ['2026-12-21T18:00:00.5Z', '2026-12-21T18:00:00.500Z'],
    ['2026-12-21 8:00 UTC', '2026-12-21T08:00:00.000Z'],
    ['2026-12-21 18:00:00+02', '2026-12-21T16:00:00.000Z'],
    ['2026-12-21 18:00:00 +0530', '2026-12-21T12:30:00.000Z'],
    ['2026-12-21 18:00:00-03:00', '2026-12-21T21:00:00.000Z'],
    ['2026-12-21 18:00', new Date(2026, 11, 21, 18).toISOString()],
  ])('may be the time %s', (text, expected) => {
    expect(at(text)).toBe(expected);
  });

  it('may be the newest, a backup, or a restore point, as PostgreSQL and pgBackRest name them', () => {
    expect(recoveryTargetLine(parseRecoveryTarget(' latest '))).toBe('to=latest');
    expect(recoveryTargetLine(parseRecoveryTarget('20261221-183000F'))).toBe('to=backup 20261221-183000F');
    expect(recoveryTargetLine(parseRecoveryTarget('20261221-183000F_20261222-020000I'))).toBe(
      'to=backup 20261221-183000F_20261222-020000I',
    );
    expect(recoveryTargetLine(parseRecoveryTarget('before release 7'))).toBe('to=name before release 7');
    expect(recoveryTargetLine(parseRecoveryTarget('2026-12-21 18:00:00Z'))).toBe('to=time 2026-12-21 18:00:00.000+00');
  });

  it('keeps the microseconds that PostgreSQL prints', () => {
    expect(recoveryTargetLine(parseRecoveryTarget('2026-12-21 18:00:00.123999+01'))).toBe(
      'to=time 2026-12-21 17:00:00.123999+00',
    );
  });

  it.each([
    ['2026-02-30 18:00', 'is not a valid time'],
    ['2026-13-45 18:00', 'is not a valid time'],
    ['2026-12-21', 'needs both a date and a time'],
    ['18:00', 'needs both a date and a time'],
    ['', 'is not a recovery target'],
    ['x'.repeat(64), 'is not a recovery target'],
    ['a\nrepo1-path=/', 'is not a recovery target'],
  ])('is not %j', (text, cause) => {
    expect(() => parseRecoveryTarget(text)).toThrow(cause);
  });
});

describe('a time as people type it', () => {
  const present = (zone = 'Europe/Berlin', now = '2026-12-26T23:30:00Z') => ({
    now: Date.parse(now),
    zone: IANAZone.create(zone),
  });
  const read = (text: string, zone?: string, now?: string) =>
    recoveryTargetLine(parseRecoveryTarget(text, present(zone, now)));

  it.each([
    '25.12.2026 12:44',
    '25.12.2026, 12:44:00',
    '12:44 25.12.2026',
    '12/25/2026 12:44 PM',
    '25/12/2026 12:44',
    '25-12-2026 12:44',
    '2026/12/25 12:44',
    '25 December 2026 at 12:44',
    'Dec 25, 2026, 12:44 pm',
    '2026-12-25 12:44 CET',
    '2026-12-25 11:44 GMT',
    '2026-12-25 12:44 +1',
    '2026-12-25 12:44 UTC+1',
    '2026-12-25 06:44 America/New_York',
    '2026-12-25 3:44am PST',
    '2026-12-25T12:44:00,000+01:00',
    'Fri Dec 25 12:44:00 CET 2026',
    'Fri Dec 25 11:44:00 AM UTC 2026',
    'Fri 25 Dec 2026 12:44:00 PM CET',
    'Fri 25 Dec 11:44:00 GMT 2026',
    'Fri Dec 25 14:44:00 +03 2026',
    'Fri, 25 Dec 2026 12:44:00 +0100',
    'Fri Dec 25 12:44:00 2026 +0100',
    'Fri Dec 25 2026 12:44:00 GMT+0100 (Central European Standard Time)',
    '2 days ago at 12:44',
    'yesterday 11:44 UTC',
  ])('may be %s', (text) => {
    expect(read(text)).toBe('to=time 2026-12-25 11:44:00.000+00');
  });

  it.each([
    ['10 minutes ago', '2026-12-26 23:20'],
    ['10 min ago', '2026-12-26 23:20'],
    ['an hour ago', '2026-12-26 22:30'],
    ['1.5 hours ago', '2026-12-26 22:00'],
    ['1h 30m ago', '2026-12-26 22:00'],
    ['2 days ago', '2026-12-24 23:30'],
    ['1.5 weeks ago', '2026-12-16 23:30'],
    ['2 days before 1 week ago', '2026-12-17 23:30'],
    ['120 secs ago', '2026-12-26 23:28'],
    ['30 weeks ago', '2026-05-30 23:30'],
    ['today 00:10', '2026-12-26 23:10'],
    ['yesterday 3pm', '2026-12-26 14:00'],
    ['yesterday 12:05 am', '2026-12-25 23:05'],
    ['05.12.2026 12:00', '2026-12-05 11:00'],
    ['Sat Dec  5 12:00:00 CET 2026', '2026-12-05 11:00'],
    ['2026-10-25 02:30 CEST', '2026-10-25 00:30'],
    ['2026-10-25 02:30 CET', '2026-10-25 01:30'],
    ['2026-12-21 24:00', '2026-12-21 23:00'],
  ])('may be %s, half an hour after midnight in Berlin', (text, utc) => {
    expect(read(text)).toBe(`to=time ${utc}:00.000+00`);
  });

  it('counts back through a change of the clocks', () => {
    expect(read('20 minutes ago', 'Europe/Berlin', '2026-10-25T01:10Z')).toBe('to=time 2026-10-25 00:50:00.000+00');
  });

  it.each([
    ['Asia/Shanghai', 'CST', '04:00'],
    ['America/Mexico_City', 'CST', '18:00'],
    ['Asia/Kolkata', 'IST', '06:30'],
    ['Europe/Dublin', 'IST', '11:00'],
    ['Asia/Manila', 'PST', '04:00'],
    ['America/Phoenix', 'MST', '19:00'],
    ['Australia/Brisbane', 'AEST', '02:00'],
  ])('may be what date prints in %s', (zone, abbreviation, utc) => {
    expect(read(`Wed Jul  1 12:00:00 ${abbreviation} 2026`, zone)).toBe(`to=time 2026-07-01 ${utc}:00.000+00`);
  });

  it.each([
    ['05/12/2026 12:44', 'may be 2026-12-05 or 2026-05-12'],
    ['2026-10-25 02:30', 'came twice in Europe/Berlin; write +02:00 as its zone for the first, or +01:00'],
    ['2026-03-29 02:30', 'skipped that time'],
    ['2026-12-25 12:44 CST', 'several time zones'],
    ['2026-12-25 12:44 IST', 'several time zones'],
    ['2026-07-01 12:44 CET', 'was not on CET'],
    ['2026-12-25 12:44 Europe/Berln', 'is no time zone'],
    ['2026-12-25 12:44 +25', 'is no time zone'],
    ['2026-12-25 12:44 XYZ', 'is not a valid time'],
    ['2026-12-25 12:44 +01 UTC', 'is not a valid time'],
    ['2026-12-25 12:44 ICT', 'is not a valid time'],
    ['2026-12-25 13:44 pm', 'is not a valid time'],
    ['2026-12-25 25:44', 'is not a valid time'],
    ['31.11.2026 12:44', 'is not a valid time'],
    ['10.11.12 12:44', 'is not a valid time'],
    ['Thu Dec 25 12:44:00 CET 2026', 'is a Friday'],
    ['a few minutes ago', 'is no exact time'],
    ['1 month ago', 'is no exact time'],
    ['yesterday', 'needs both a date and a time'],
    ['now', 'write latest'],
  ])('is not %s', (text, cause) => {
    expect(() => read(text)).toThrow(cause);
  });

  it('is the instant that Date reads, in ISO form with any offset', () => {
    const date = fc.date({ min: new Date(0), max: new Date('2100-01-01'), noInvalidDate: true });
    const offset = fc.stringMatching(/^(Z|[+-]([01]\d|2[0-3]):[0-5]\d)$/);
    fc.assert(
      fc.property(date, offset, (one, zone) => {
        const text = one.toISOString().replace('Z', zone);
        expect(parseRecoveryTarget(text)).toMatchObject({ at: Date.parse(text) });
      }),
    );
  });

  it.each([
    'Friday',
    'march',
    'v1.2.3',
    '1.2.3',
    '4711',
    'a/b',
    'last',
    'labels',
    'release 7',
    'deploy 2026-12-25 12:44',
    'before 25.12.2026 12:44',
    'on 25 Dec 2026 12:44 we deploy',
  ])('leaves %s the name of a restore point', (name) => {
    expect(read(name)).toBe(`to=name ${name}`);
  });

  it.each([
    ['25.12.2026', 'not read as a time'],
    ['12/25/2026', 'not read as a time'],
    ['25 Dec 2026', 'not read as a time'],
    ['Dec 25 12:44', 'not read as a time'],
    ['1766660000', 'not read as a time'],
    ['1798199040123', 'not read as a time'],
    ['0/3000148', 'write latest or a time'],
    ['lastest', 'write latest or a time'],
    ['latets', 'write latest or a time'],
  ])('tries %s as a name, and says what else may have been meant', (name, doubt) => {
    expect(read(name)).toBe(`to=name ${name}`);
    expect(restoreAnnouncement(parseRecoveryTarget(name))).toContain(doubt);
  });

  it.each(['25 Dec 2026 12:44', 'Fri Dec 25 12:44:00 CET 2026'])(
    'reads %s as a time, and names --restore-point',
    (text) => {
      expect(restoreAnnouncement(parseRecoveryTarget(text, present()), present())).toMatch(
        /^restores to Fri 2026-12-25 11:44:00 UTC .*add --restore-point$/,
      );
    },
  );

  it('names --restore-point when it refuses a time', () => {
    expect(() => read('Thu Dec 25 12:44:00 CET 2026')).toThrow('add --restore-point');
  });

  it('is a name if the user says so', () => {
    expect(parseRestorePoint('25-12-2026 12:44')).toEqual({ kind: 'name', name: '25-12-2026 12:44' });
    expect(() => parseRestorePoint('a\nrepo1-path=/')).toThrow('is not a recovery target');
  });

  it.each([
    ['25.12.2026 12:44', /^Fri 2026-12-25 11:44:00 UTC \(Fri 2026-12-25 12:44:00 in Europe\/Berlin\), 1d 11h ago$/],
    ['2026-12-25 11:44:10.00012Z', /^Fri 2026-12-25 11:44:10\.00012 UTC/],
    ['Friday', /^the restore point "Friday".*not read as a time/],
    ['newest', /write latest/],
    ['before release 7', /in every backup$/],
  ])('is repeated as understood: %s', (text, expected) => {
    expect(recoveryTargetText(parseRecoveryTarget(text, present()), present())).toMatch(expected);
  });
});
