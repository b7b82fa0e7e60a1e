/** Options that npm keeps for itself. These tests need neither Docker nor any set-up. */
import { describe, expect, it } from 'vitest';
import { run } from './run-program.js';

describe('an option that was typed before --, which npm keeps for itself,', () => {
  it('still takes effect', async () => {
    const kept = { npm_lifecycle_event: 'status', npm_config_json: 'true', npm_config_watch: 'true' };
    expect((await run('status', [], kept)).output).toContain('--json and --watch exclude each other');
  });

  it('is reported when its value is lost', async () => {
    const kept = { npm_lifecycle_event: 'logs', npm_config_tail: 'true' };
    expect((await run('logs', ['3'], kept)).output).toContain('write npm run logs -- --tail');
  });

  it.each(['switchover', 'rotate-key', 'adopt'])(
    'is missed aloud where npm run %s does not have it',
    async (command) => {
      const kept = { npm_lifecycle_event: command, npm_config_dry_run: 'true' };
      expect((await run(command, [], kept)).output).toContain("unknown option '--dry-run'");
    },
  );

  it('is also reported in a script of another name', async () => {
    const script = { npm_lifecycle_event: 'db:switch', npm_lifecycle_script: 'pgraft-cluster switchover' };
    const { output } = await run('switchover', [], { ...script, npm_config_dry_run: 'true' });
    expect(output).toContain("unknown option '--dry-run'");
  });

  it.each([
    ['--dry-run', { npm_config_dry_run: 'true' }],
    ['--nodes', { npm_config_nodes: '5' }],
  ])('is reported by npm start: %s', async (option, kept) => {
    const { output } = await run('start', [], { npm_lifecycle_event: 'start', ...kept });
    expect(output).toContain(`npm start takes no argument but --yes and --begin-empty, and was given "${option}"`);
  });

  it('is ignored when it belongs to a command that runs this one', async () => {
    const kept = { npm_lifecycle_event: 'start', npm_config_json: 'true' };
    expect((await run('status', ['--watch', 'x'], kept)).output).toContain('too many arguments');
  });
});

it('a restore is refused while its deploy would drop a database again', async () => {
  const { output } = await run('restore', ['--to', 'latest', '--as', 'copy'], { PGRAFT_DROP_DATABASES: 'shop' });
  expect(output).toContain('dropDatabases has shop, which the restored cluster would drop again');
});
