import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { asInstalled, commands } from '../../../setup/commands.mjs';

const root = join(import.meta.dirname, '../../..');

describe('the commands', () => {
  it('are npm scripts of a checkout by the same names', () => {
    const { scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
      scripts: Record<string, string>;
    };
    for (const name of Object.keys(commands)) expect(scripts[name]).toBe(`node pgraft_cluster.mjs ${name}`);
  });

  it('are programs in scripts/', () => {
    const programs = readdirSync(join(root, 'scripts'));
    for (const name of Object.keys(commands)) expect(programs).toContain(`${name}.ts`);
  });
});

describe('a text for an installed program', () => {
  it.each([
    ['npm start makes one', 'npx pgraft-cluster start makes one'],
    ['see npm run status and npm run logs', 'see npx pgraft-cluster status and npx pgraft-cluster logs'],
    ['psql "$(npm run -s url)"', 'psql "$(npx pgraft-cluster url)"'],
    ['npm run status -- --watch', 'npx pgraft-cluster status --watch'],
    ['npm run psql -- replica1 -- -c "select 1"', 'npx pgraft-cluster psql replica1 -- -c "select 1"'],
    ['npm run rotate-key again', 'npx pgraft-cluster rotate-key again'],
    ["npx cdktf deploy '*'", 'npx pgraft-cluster start'],
    ['TF_CLI_ARGS_apply=-replace=a.b npx cdktf deploy', 'TF_CLI_ARGS_apply=-replace=a.b npx cdktf deploy'],
    ['the state of this checkout', 'the state of this directory'],
    ['npm run build', 'npm run build'],
  ])('%s', (text, expected) => {
    expect(asInstalled(text)).toBe(expected);
  });
});
