/** Argument parsing for all commands. An error names the value, the cause and the command that prints the help. */
import { Command, InvalidArgumentError } from 'commander';
import { commandName, isRunByNpm, type commands } from '../../base/commands.mjs';
import { hidden, shownArgument, withoutKeysAndLogins } from '../../base/redact.mjs';

type Name = keyof typeof commands;

/** The longest container name. All other ways to name a server are shorter. */
const longestName = 63;

/** Recovers options written before `--`, which npm consumes and passes on only as npm_config_* variables. */
export function optionsKeptByNpm(command: Command): string[] {
  if (!isRunByNpm(command.name())) return [];
  // npm has a --dry-run of its own, which a command without that option would silently ignore
  if (valueOfNpm('--dry-run') !== undefined && !command.options.some(({ long }) => long === '--dry-run')) {
    command.error("error: unknown option '--dry-run'");
  }
  return command.options.flatMap(({ long, required }) => {
    // many users have yes=true in ~/.npmrc for npm's prompts; that must not confirm the deletion of data
    // nor may force=true end transactions
    if (long === undefined || long === '--yes' || long === '--force') return [];
    const value = valueOfNpm(long);
    if (value === undefined) return [];
    if (!required) return [long];
    // npm parsed the option as a flag, so its value has become a positional argument
    if (value === 'true')
      command.error(`error: npm has kept ${long} for itself; write ${commandName(command.name() as Name, long)} …`);
    return [`${long}=${value}`];
  });
}

/** The value that npm captured for this option, if any. */
function valueOfNpm(long: string): string | undefined {
  const value = process.env[`npm_config_${long.slice(2).replaceAll('-', '_')}`];
  return value === '' || value === 'false' ? undefined : value;
}

/** The parser for `npm run <name>`. It rejects undeclared arguments. */
export function openCommand(name: Name): Command {
  const command = new Command(name).allowExcessArguments(false);
  return command.configureOutput({
    outputError: (text, write) => {
      write(`${describeMistake(text.trim(), command)}; see ${commandName(name, '--help')}\n`);
    },
  });
}

/** Validate an argument that names a server, before the cluster is contacted. */
export function serverArgument(text: string): string {
  const fix = 'give the name of a server (replica1), its container or its id';
  if (text.trim() === '') throw new InvalidArgumentError(fix);
  if (text.length > longestName) throw new InvalidArgumentError(`it has ${text.length} characters; ${fix}`);
  return text;
}

/** Improve commander's message, which only counts excess arguments and quotes values of any length. */
function describeMistake(text: string, command: Command): string {
  const { args, registeredArguments } = command;
  if (!text.startsWith('error: too many arguments'))
    return withoutKeysAndLogins(text)
      .replace(/'([^']*)'/g, (_, value: string) => `'${cut(value)}'`)
      .replace(/\.$/, '');
  // people expect that command to take the new password
  const shown = command.name() === 'rotate-password' ? () => hidden : cut;
  const excess = args.slice(registeredArguments.length).map((value) => JSON.stringify(shown(value)));
  const taken = registeredArguments.length === 0 ? 'this command takes none' : 'this command takes one';
  return `error: ${cut(excess.join(' '))}: too many arguments, ${taken}`;
}

/** Truncate a value for use in a message, and hide its secrets. */
export function cut(value: string): string {
  return shownArgument(value);
}
