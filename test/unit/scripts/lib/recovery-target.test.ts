import { describe, expect, it } from 'vitest';
import { recoveryTargetLine, parseRecoveryTarget } from '../../../../scripts/lib/recovery-target.js';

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
    ['2026-12-21 18:00:00.123 CET', 'as an offset'],
    ['5 minutes ago', 'write it as'],
    ['yesterday 18:00', 'write it as'],
    ['21.12.2026 18:00', 'write it as'],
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
