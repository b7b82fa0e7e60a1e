import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import prettier from 'prettier';
import { describe, expect, it } from 'vitest';
import { settingsPage } from '../../../cluster/settings/page.js';
import { propsSource } from '../../../cluster/settings/props-source.js';
import { defaultOf, settingNames, variableOf } from '../../../cluster/settings/schema.js';
import { parseSettings } from '../../../cluster/settings/sources.js';

describe('the table of settings', () => {
  it.each([
    ['docs/reference/settings.md', settingsPage],
    ['constructs/setting-props.ts', propsSource],
  ])('is what npm run docs has made %s of', async (file, generate) => {
    const path = join(import.meta.dirname, '../../..', file);
    const options = await prettier.resolveConfig(path);
    expect(readFileSync(path, 'utf8')).toBe(await prettier.format(generate(), { ...options, filepath: path }));
  });

  it.each(settingNames)('names the variable of %s after it', (key) => {
    expect(variableOf(key)).toBe(`PGRAFT_${key.replaceAll(/[A-Z]/g, '_$&').toUpperCase()}`);
  });

  it.each(settingNames.filter((key) => defaultOf(key) !== undefined))('reads the default of %s as text', (key) => {
    const value = defaultOf(key);
    const environment = { [variableOf(key)]: typeof value === 'string' ? value : JSON.stringify(value) };
    expect(parseSettings({ environment })).toEqual(parseSettings({}));
  });
});
