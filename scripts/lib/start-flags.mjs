/** Checks the arguments of `start`. It has no dependencies, so that a wrong one is refused before anything is set up. */
import { commandName, isRunByNpm } from '../../base/commands.mjs';
import { shownArgument } from '../../base/redact.mjs';
import { SetupError } from '../../base/setup-error.mjs';

export const startDescription = 'Start the stopped servers, repair the cluster, and show its status.';

export const startUsage = `Usage: ${commandName('start', '--yes').replace(/(-- )?--yes/, '[$&]')} [--begin-empty]

${startDescription}

In your own stack, this command applies again what was last deployed. It runs no Terraform, so use deploy to create
the cluster, to change it, or to replace a missing container.

A standalone cluster, which is one without a CDKTF app, is also created or changed to match its settings. On a
terminal, the command asks before a change that the review does not call Safe.

Options:
  -y, --yes, --auto-approve  do not ask
  --begin-empty              create a standalone cluster with an empty database, although it has backups`;

/**
 * @param {readonly string[]} args
 * @returns {'help' | 'start'} what they ask for
 * @throws {SetupError} naming the first wrong one
 */
export function readStartFlags(args) {
  // npm swallows options before `--`. Ignoring these would deploy something that the user did not ask for.
  const kept = ['dry_run', 'nodes'].filter((name) => {
    const value = process.env[`npm_config_${name}`] ?? '';
    return isRunByNpm('start') && value !== '' && value !== 'false';
  });
  const given = args.filter((one) => !['-y', '--yes', '--auto-approve', '--begin-empty'].includes(one));
  const [argument, ...more] = [...given, ...kept.map((name) => `--${name.replace('_', '-')}`)];
  if (argument === undefined) return 'start';
  if (more.length === 0 && (argument === '--help' || argument === '-h')) return 'help';
  const value = shownArgument(argument);
  throw new SetupError(
    `${commandName('start')} takes no argument but --yes and --begin-empty, and was given ${JSON.stringify(value)}`,
    'change settings in cdktf.json or by PGRAFT_* variables',
  );
}
