import { expect, it } from 'vitest';
import { whyOtherSystem } from '../../../../../scripts/operations/sites/other-system.js';
import { readSystemIdentifier } from '../../../../../scripts/status/backups.js';

const source = { archive: { name: 'new', encryption: 'key' }, system: '2', upgrades: [] };
const holding = (system_identifier: string) => ({ data: 'present', system_identifier }) as const;
const empty = { data: 'none', system_identifier: '' } as const;

it.each([
  ['the same system', [holding('2'), empty], []],
  ['no data', [empty], []],
  ['a damaged server beside one of the same system', [holding(''), holding('2')], []],
  ['the system that was upgraded', [holding('1'), holding('2')], [{ from: '1', to: '2' }]],
])('an archive may replace %s', (_, servers, upgrades) => {
  expect(whyOtherSystem(servers, { ...source, upgrades }, 'old')).toBeUndefined();
});

it.each([
  ['without an upgrade', []],
  ['if the source began empty, and was then upgraded', [{ from: '3', to: '2' }]],
  ['if the source was upgraded, and then began empty', [{ from: '1', to: '3' }]],
  ['if the archive is from before the upgrade', [{ from: '2', to: '1' }]],
])('another system is Dangerous %s', (_, upgrades) => {
  expect(whyOtherSystem([holding('1')], { ...source, upgrades }, 'old')).toContain('system identifier 2, not 1');
});

it.each(['new', undefined])('one server with another system counts, if the cluster follows %s', (followed) => {
  expect(whyOtherSystem([empty, holding('2'), holding('1')], source, followed)).toContain('is of another database');
});

it('data of an unknown system is replaced only from its own archive', () => {
  expect(whyOtherSystem([holding('')], source, 'old')).toContain('may be of another database');
  expect(whyOtherSystem([holding('')], source, 'new')).toBeUndefined();
});

it("an archive's system identifier keeps all its digits", () => {
  expect(readSystemIdentifier('[{"db":[{"id":1,"system-id":7725961234567890123}]}]')).toBe('7725961234567890123');
  expect(readSystemIdentifier('[{"db":[]}]')).toBeUndefined();
});
