import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { commands } from '../../../base/commands.mjs';

const root = join(import.meta.dirname, '../../..');

describe('the commands', () => {
  it('are npm scripts of a checkout by the same names', () => {
    const { scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
      scripts: Record<string, string>;
    };
    for (const name of Object.keys(commands)) expect(scripts[name]).toBe(`node pgraft_cluster.mjs ${name}`);
  });

  it('are modules in scripts/commands/', () => {
    const programs = readdirSync(join(root, 'scripts', 'commands'));
    for (const name of Object.keys(commands)) expect(programs).toContain(`${name}.ts`);
  });
});

describe.each([
  { isInstalled: false, column: 0 },
  { isInstalled: true, column: 1 },
])('a message, when installed is $isInstalled', ({ isInstalled, column }) => {
  async function open() {
    vi.resetModules();
    vi.doMock('../../../base/directories.mjs', () => ({ isInstalled }));
    return import('../../../base/commands.mjs');
  }

  it('names a command as the user types it', async () => {
    const { commandName, commandOutput, projectNoun } = await open();
    const cases: [string, ...string[]][] = [
      [commandName('start'), 'npm start', 'npx --no-install pgraft-cluster start'],
      [commandName('start', '--help'), 'npm start -- --help', 'npx --no-install pgraft-cluster start --help'],
      [commandName('status'), 'npm run status', 'npx --no-install pgraft-cluster status'],
      [commandName('psql', 'a', '-- -c'), 'npm run psql -- a -- -c', 'npx --no-install pgraft-cluster psql a -- -c'],
      [commandOutput('url'), '$(npm run -s url)', '$(npx --no-install pgraft-cluster url)'],
      [
        commandOutput('url', '--pooler'),
        '$(npm run -s url -- --pooler)',
        '$(npx --no-install pgraft-cluster url --pooler)',
      ],
      [projectNoun, 'checkout', 'directory'],
    ];
    for (const [found, ...expected] of cases) expect(found).toBe(expected[column]);
  });

  it("gives a server's advice in the same form", async () => {
    const { serverMessage } = await open();
    const advice = 'see npm run backups, npm run backup -- --new-archive or npm start, not npm run build';
    const installed =
      'see npx --no-install pgraft-cluster backups, npx --no-install pgraft-cluster backup --new-archive or npx --no-install pgraft-cluster start, not npm run build';
    expect(serverMessage(advice)).toBe([advice, installed][column]);
  });
});
