/** What our commands have in common in their arguments: a mistake names the value, the cause and where to read on. */
import { Command, InvalidArgumentError, type Option } from 'commander';
import { isRunByNpm } from '../../setup/commands.mjs';

/** The longest name of a container, and more than any other way to name a server. */
const longestName = 63;

/** npm takes options that stand before `--` for its own, and hands the script none but in variables. */
class ScriptCommand extends Command {
  override parse(): this {
    // one that npm knows itself would be dropped without a word
    if (this.#npmHas('--dry-run') && !this.options.some(({ long }) => long === '--dry-run')) {
      this.error("error: unknown option '--dry-run'");
    }
    const kept = this.options.flatMap((option) => this.#keptByNpm(option));
    return super.parse([...process.argv.slice(0, 2), ...kept, ...process.argv.slice(2)]);
  }

  /** What npm has for this option; undefined when nothing. */
  #npmHas(long: string): string | undefined {
    if (!isRunByNpm(this.name())) return undefined;
    const value = process.env[`npm_config_${long.slice(2).replaceAll('-', '_')}`];
    return value === '' || value === 'false' ? undefined : value;
  }

  #keptByNpm({ long, required }: Option): string[] {
    // npm's own answer to its own questions, which many have in ~/.npmrc: no word about the data of a cluster
    if (long === undefined || long === '--yes') return [];
    const value = this.#npmHas(long);
    if (value === undefined) return [];
    if (!required) return [long];
    // its value is an argument by now, if it had one
    if (value === 'true')
      this.error(`error: npm has kept ${long} for itself; write npm run ${this.name()} -- ${long} …`);
    return [`${long}=${value}`];
  }
}

/** The command `npm run <name>`, which takes no more arguments than are declared. */
export function openCommand(name: string): Command {
  const command = new ScriptCommand(name).allowExcessArguments(false);
  return command.configureOutput({
    outputError: (text, write) => {
      write(`${describeMistake(text.trim(), command)}; see ${usageOf(name)}\n`);
    },
  });
}

/** For the argument that names a server: what cannot be one is refused before anything is asked. */
export function serverArgument(text: string): string {
  const fix = 'give the name of a server (replica1), its container or its id';
  if (text.trim() === '') throw new InvalidArgumentError(fix);
  if (text.length > longestName) throw new InvalidArgumentError(`it has ${text.length} characters; ${fix}`);
  return text;
}

/** commander tells only how many there are too many, and repeats a value however long it is. */
function describeMistake(text: string, { args, registeredArguments }: Command): string {
  if (!text.startsWith('error: too many arguments'))
    return text.replace(/'([^']*)'/g, (_, value: string) => `'${cut(value)}'`).replace(/\.$/, '');
  const excess = args.slice(registeredArguments.length).map((value) => JSON.stringify(cut(value)));
  const taken = registeredArguments.length === 0 ? 'this command takes none' : 'this command takes one';
  return `error: ${cut(excess.join(' '))}: too many arguments, ${taken}`;
}

/** Short enough for a message. */
export function cut(value: string): string {
  return value.length <= longestName ? value : `${value.slice(0, longestName)}…`;
}

function usageOf(name: string): string {
  return name === 'start' ? 'npm start -- --help' : `npm run ${name} -- --help`;
}
