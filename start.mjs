/**
 * `npm start`: sets up what is missing, then runs scripts/start.ts. It has no dependencies, because it runs before `npm
 * ci`. A wrong argument is refused before anything is set up.
 */
import { commandName, isRunByNpm } from './base/commands.mjs';
import { runSetup } from './base/subprocess.mjs';

/** npm swallows options before `--`. Ignoring these would deploy something that the user did not ask for. */
const kept = ['dry_run', 'nodes'].filter((name) => {
  const value = process.env[`npm_config_${name}`] ?? '';
  return isRunByNpm('start') && value !== '' && value !== 'false';
});
const given = process.argv.slice(2).filter((one) => !['-y', '--yes', '--auto-approve'].includes(one));
const [argument, ...more] = [...given, ...kept.map((name) => `--${name.replace('_', '-')}`)];
const help = more.length === 0 && (argument === '--help' || argument === '-h');

if (help) {
  console.log(
    `Usage: ${commandName('start')} [-- --yes]\n\nBring the cluster up: create what is missing, start what was stopped, and show the status.\n` +
      'On a terminal it asks before a change that is not Safe; --yes (or -y, --auto-approve) does not ask.',
  );
} else if (argument !== undefined) {
  const value = argument.length <= 63 ? argument : `${argument.slice(0, 63)}…`;
  console.error(
    `error: ${commandName('start')} takes no argument but --yes, and was given ${JSON.stringify(value)}; change settings in cdktf.json or by PGRAFT_* variables`,
  );
  process.exitCode = 1;
} else {
  process.exitCode = runSetup(1);
  if (process.exitCode === 0) {
    // Imported late, because it needs the packages.
    const { load } = await import('./scripts/lib/load.mjs');
    await load('scripts/start.ts');
  }
}
