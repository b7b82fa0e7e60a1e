/** The error for each wrong argument, one row each. These tests need neither Docker nor any set-up. */
import { describe, expect, it } from 'vitest';
import { run } from '../run-program.js';

const long = 'x'.repeat(3000);
const cutOff = `${'x'.repeat(63)}…`;
const server = 'give the name of a server (replica1), its container or its id';

/** The command, its arguments and the expected error. */
const rows: readonly [command: string, args: readonly string[], says: string][] = [
  ['start', ['--bogus'], 'npm start takes no argument but --yes and --begin-empty, and was given "--bogus"'],
  ['start', [''], 'npm start takes no argument but --yes and --begin-empty, and was given ""'],
  ['start', [long], `was given "${cutOff}"`],
  ['status', ['--bogus'], "unknown option '--bogus'"],
  ['status', ['replica1'], '"replica1": too many arguments, this command takes none'],
  ['status', ['--json', '--watch'], '--json and --watch exclude each other; give one of them'],
  ['status', ['--json', '--short'], '--json and --short exclude each other; give one of them'],
  ['destroy', ['-f'], "unknown option '-f'"],
  ['destroy', ['pgraft', 'other'], '"pgraft" "other": too many arguments'],
  ['switchover', [''], server],
  ['switchover', [long], `'${cutOff}' is invalid for argument 'server'. it has 3000 characters; ${server}`],
  ['switchover', ['replica1', 'replica2'], '"replica2": too many arguments, this command takes one'],
  ['maintain', [], "missing required argument 'server'"],
  ['maintain', [' '], server],
  ['maintain', ['replica1', 'no-such-program-of-mine'], 'there is no program "no-such-program-of-mine"'],
  ['maintain', ['replica1', '--bogus'], 'unknown option "--bogus"'],
  ['drill', ['--reboot'], "option '--reboot' needs --faults"],
  ['drill', ['--faults', '--step', 'cable'], 'Allowed choices are kill-primary, hang-primary'],
  ['drill', ['primary'], '"primary": too many arguments, this command takes none'],
  ['dump', ['--database', 'shop'], 'give both --database and --file'],
  ['dump', ['--database', 'shop', '--file', '-'], 'give the name of a file'],
  ['verify', ['replica1'], '"replica1": too many arguments, this command takes none'],
  ['diagnose', ['--database', ''], 'give the name of a database'],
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
  ['restore', ['--to', 'latest', '--as', 'copy', '--owner', 'web'], "cannot be used with option '--owner <role>'"],
  ['restore', ['--to', 'latest', '--database', 'a', '--into', 'b', '--keep-passwords'], 'cannot be used with option'],
  ['restore', ['--to', 'latest', '--database', 'a', '--into', 'b', '--owner', 'postgres'], 'belongs to the cluster'],
  ['import', ['postgresql://postgres:hunter2@old/shop'], 'has a password, which every user of this computer'],
  ['import', ['postgresql://old/shop', '--trial', '--cut-over'], "cannot be used with option '--cut-over'"],
  ['import', ['postgresql://old/shop', '--jobs', '0'], 'give a whole number from 1 to 32'],
  ['rotate-key', ['now'], '"now": too many arguments, this command takes none'],
  ['rotate-password', ['app', 'hunter2'], '"(hidden)": too many arguments, this command takes one'],
  ['status', [`postgres://app:${long}@db`], '"postgres://app:(hidden)@db": too many arguments'],
  ['status', ['--password=hunter2'], "unknown option '--password=(hidden)'"],
  ['rotate-key', ['--force'], "unknown option '--force'"],
  ['docs', ['--bogus'], "unknown option '--bogus'"],
  ['bench', ['--runs', '0'], "argument '0' is invalid. it must be a number from 1 to 999"],
  ['bench', ['no-such-benchmark'], 'no-such-benchmark'],
  ['test:faults', ['--minutes', 'x'], "argument 'x' is invalid. it must be a number above 0"],
  ['test:faults', ['--seed', '1'], '--seed 1 alone: say for how long with --minutes'],
  ['fuzz', ['no-such-target'], 'no-such-target'],
  ['pgraft_cluster', [], 'nothing to do; give a command, such as status or deploy'],
  ['pgraft_cluster', ['--init', '--nodes', '10'], '--nodes "10" is no number of servers; choose a whole number'],
  ['pgraft_cluster', ['--init', '--destroy'], '--init and --destroy exclude each other'],
  ['pgraft_cluster', ['stacks'], 'there is no command "stacks"; choose one of '],
  ['pgraft_cluster', ['help', 'stauts'], 'there is no command "stauts"; choose one of '],
  ['pgraft_cluster', [long], `there is no command "${cutOff}"`],
  ['pgraft_cluster', ['status', '--bogus'], "unknown option '--bogus'"],
  [
    'pgraft_cluster',
    ['start', '--bogus'],
    'npm start takes no argument but --yes and --begin-empty, and was given "--bogus"',
  ],
];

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
