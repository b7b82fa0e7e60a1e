import { describe, expect, it } from 'vitest';
import { parseEnvText } from '../../../base/env-syntax.mjs';

const settings = '{"work_mem": "64MB"}';

describe('an .env file', () => {
  it.each([
    ['plain', 'PGRAFT_PREFIX=exc'],
    ['with export', 'export PGRAFT_PREFIX=exc'],
    ['with blanks', '  PGRAFT_PREFIX = exc  '],
    ['with a colon', 'PGRAFT_PREFIX: exc'],
    ['in quotes', 'PGRAFT_PREFIX="exc"'],
    ['with a comment', "PGRAFT_PREFIX='exc' # the exchange"],
    ['behind a variable of another program', 'my.key=\nPGRAFT_PREFIX=exc'],
    ['behind a line of blanks', '   \nPGRAFT_PREFIX=exc'],
    ['behind a line without a value', 'export HOME\n# mine\nPGRAFT_PREFIX=exc'],
  ])('%s', (_, text) => {
    expect(parseEnvText(text)).toMatchObject({ values: { PGRAFT_PREFIX: 'exc' }, mistakes: [] });
  });

  it.each([
    ['as it is', `S=${settings}`],
    ['in single quotes', `S='${settings}'`],
    ['in double quotes, as a shell wants it', `S="${settings.replaceAll('"', '\\"')}"`],
  ])('has JSON %s', (_, text) => {
    expect(parseEnvText(text).values['S']).toBe(settings);
  });

  it('has values of several lines, and signs that a shell leaves alone', () => {
    const { values, mistakes } = parseEnvText('A="one\ntwo"\nB=pass#word\nC=\n');
    expect({ values, mistakes }).toEqual({ values: { A: 'one\ntwo', B: 'pass#word', C: '' }, mistakes: [] });
  });

  it.each([
    ['PGRAFT-PREFIX=exc', 'line 1, PGRAFT-PREFIX: no NAME=value'],
    ['PGRAFT_PREFIX exc', 'line 1, PGRAFT_PREFIX: no NAME=value'],
    ['\nA="one', 'line 2, A: no " ends the value'],
    [`A="{"work_mem": 1}"`, 'line 1, A: more text follows the closing "'],
  ])('loses no line in silence: %j', (text, mistake) => {
    expect(parseEnvText(text).mistakes).toEqual([expect.stringContaining(mistake)]);
  });
});
