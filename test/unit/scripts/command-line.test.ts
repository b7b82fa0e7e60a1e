/** The error for each wrong argument, one row each. These tests need neither Docker nor any set-up. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

const root = join(import.meta.dirname, '..', '..', '..');
const long = 'x'.repeat(3000);
const cutOff = `${'x'.repeat(63)}…`;
const server = 'give the name of a server (replica1), its container or its id';

/** The command, its arguments and the expected error. */
const rows: readonly [command: string, args: readonly string[], says: string][] = [
  ['start', ['--bogus'], 'npm start takes no argument but --yes, and was given "--bogus"'],
  ['start', [''], 'npm start takes no argument but --yes, and was given ""'],
  ['start', [long], `was given "${cutOff}"`],
  ['status', ['--bogus'], "unknown option '--bogus'"],
  ['status', ['replica1'], '"replica1": too many arguments, this command takes none'],
  ['status', ['--json', '--watch'], '--json and --watch exclude each other; give one of them'],
  ['destroy', ['-f'], "unknown option '-f'"],
  ['destroy', ['pgraft', 'other'], '"pgraft" "other": too many arguments'],
  ['switchover', [''], server],
  ['switchover', [long], `'${cutOff}' is invalid for argument 'node'. it has 3000 characters; ${server}`],
  ['switchover', ['replica1', 'replica2'], '"replica2": too many arguments, this command takes one'],
  ['maintain', [], "missing required argument 'node'"],
  ['maintain', [' '], server],
  ['maintain', ['replica1', 'no-such-program-of-mine'], 'there is no program "no-such-program-of-mine"'],
  ['maintain', ['replica1', '--bogus'], 'unknown option "--bogus"'],
  ['drill', ['primary'], '"primary": too many arguments, this command takes none'],
  ['verify', ['replica1'], '"replica1": too many arguments, this command takes none'],
  ['verify', ['--repair'], "unknown option '--repair'"],
  ['recover', [''], server],
  ['recover', ['--force'], "unknown option '--force'"],
  ['logs', ['--tail', 'all'], "argument 'all' is invalid. give a whole number"],
  ['logs', ['--tail'], 'argument missing'],
  ['logs', [''], server],
  ['psql', ['primary', 'replica1'], '"replica1" is one argument too many'],
  ['url', [`--${long}`], `unknown option '--${'x'.repeat(61)}…'`],
  ['url', ['--session', '--pooler'], 'two addresses; choose one'],
  ['url', ['--session', '--read-only'], 'leads only to the primary; for reads leave out --session'],
  ['url', ['--read-only', 'yes'], '"yes": too many arguments'],
  ['plan', ['--markdown'], 'argument missing'],
  ['plan', [long], '…: too many arguments, this command takes none'],
  ['plan', ['--state-only'], '--state-only is for a CDKTF app of your own, and this cluster is standalone'],
  ['plan', ['--from', 'plan.json', '--stack', 'shop'], '--from and --stack exclude each other'],
  ['deploy', ['--stack', 'shop'], '--stack is for a CDKTF app of your own, and this cluster is standalone'],
  ['pgraft_cluster', ['deploy', '--yes'], "unknown option '--yes'"],
  ['restore', ['--to', 'latest', '--database', 'shop'], 'give --database <name> and --into <name> for one database'],
  ['restore', ['--to', 'latest', '--into', 'copy', '--as', 'copy'], "cannot be used with option '--into <name>'"],
  ['restore', ['--to', 'latest', '--database', 'shop', '--into', long], 'the name has 3000 bytes'],
  ['rotate-key', ['now'], '"now": too many arguments, this command takes none'],
  ['rotate-key', ['--force'], "unknown option '--force'"],
  ['scripts/status.ts', ['--bogus'], "unknown option '--bogus'"],
  ['docs', ['--bogus'], "unknown option '--bogus'"],
  ['bench', ['--runs', '0'], "argument '0' is invalid. it must be a number from 1 to 999"],
  ['bench', ['no-such-benchmark'], 'no-such-benchmark'],
  ['test:faults', ['--minutes', 'x'], "argument 'x' is invalid. it must be a number above 0"],
  ['test:faults', ['--seed', '1'], '--seed 1 alone: say for how long with --minutes'],
  ['fuzz', ['no-such-target'], 'no-such-target'],
  ['pgraft_cluster', [], 'nothing to do; say --init, --status or --destroy'],
  ['pgraft_cluster', ['--init', '--nodes', '10'], '--nodes "10" is no number of servers; choose a whole number'],
  ['pgraft_cluster', ['--init', '--destroy'], '--init and --destroy exclude each other'],
  ['pgraft_cluster', ['stacks'], 'there is no command "stacks"; choose one of start, status'],
  ['pgraft_cluster', [long], `there is no command "${cutOff}"`],
  ['pgraft_cluster', ['status', '--bogus'], "unknown option '--bogus'"],
  ['pgraft_cluster', ['start', '--bogus'], 'npm start takes no argument but --yes, and was given "--bogus"'],
];

/** The commands as package.json defines them. */
const programs: Readonly<Record<string, readonly string[]>> = {
  start: ['pgraft_cluster.mjs', 'start'],
  'scripts/status.ts': ['--import', 'tsx', 'scripts/status.ts'],
  docs: ['--import', 'tsx', 'scripts/docs.ts'],
  pgraft_cluster: ['pgraft_cluster.mjs'],
  bench: ['--import', 'tsx', 'bench/run.ts'],
  'test:faults': ['--import', 'tsx', 'test/faults/run.ts'],
  fuzz: ['--import', 'tsx', 'test/fuzz/run.ts'],
};

/** A command that reached Docker would fail with a different error. */
const env = { ...process.env, DOCKER_HOST: 'unix:///nowhere/docker.sock', NO_COLOR: '1' };

async function run(
  command: string,
  args: readonly string[],
  more = {},
): Promise<{ status: number | null; output: string }> {
  const program = programs[command] ?? ['scripts/run.mjs', command];
  const child = spawn(process.execPath, [...program, ...args], {
    cwd: root,
    env: { ...env, ...more },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => (output += text));
  }
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (status) => {
      resolve({ status, output });
    });
  });
}

describe('a wrong argument is one line and exit status 1:', () => {
  const titled = rows.map((row) => [`npm run ${row[0]} ${JSON.stringify(row[1]).slice(0, 60)}`, ...row] as const);

  it.each(titled)('%s', async (_, command, args, says) => {
    const { status, output } = await run(command, args);
    expect({ status, lines: output.trimEnd().split('\n').length }, output).toEqual({ status: 1, lines: 1 });
    expect(output).toMatch(/^error: /);
    expect(output).toContain(says);
    expect(output.length).toBeLessThan(400);
  });
});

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
    expect(output).toContain(`npm start takes no argument but --yes, and was given "${option}"`);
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
