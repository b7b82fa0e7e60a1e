/** The commands of `npx pgraft-cluster <command>`. In a checkout, `npm run <command>` runs the same ones. */
import { isInstalled } from './directories.mjs';
import { SetupError } from './setup-error.mjs';

/** Descriptions by name. `scripts/commands/<name>.ts` implements each command. */
export const commands = {
  start: 'start stopped servers and repair the cluster; also create or deploy a standalone one',
  status: 'containers, roles, Raft, lag, and what is wrong',
  url: 'the URL that connects to the writable server',
  psql: "the superuser's psql on the writable server",
  logs: "the servers' logs, merged in time",
  targets: 'what Prometheus has to scrape',
  init: 'write the files of an app that declares a cluster',
  plan: 'what a deploy would change, changing nothing',
  deploy: 'plan, review, and deploy unless that is Dangerous',
  switchover: 'make another server the primary',
  maintain: 'take one server, or each in turn, out of service for a command or a reboot',
  verify: 'check that all servers hold the same, intact data',
  reinit: "replace a standby's data with a copy of the primary's",
  drill: 'time a planned change of the primary, without killing a server',
  backup: 'make a backup now, or rehearse a restore',
  backups: 'the backups that there are, and the moments that can be restored',
  restore: 'one database or a cluster from a backup, beside this one or in place of a lost one',
  follow: "give a standby cluster its source's newest archive",
  promote: 'have a standby cluster accept writes in place of its source',
  'rotate-key': 'change the key that the servers prove to each other',
  'rotate-password': 'give a role a new generated password',
  'rotate-tls': "replace the cluster's TLS certificate and its key",
  'update-postgres': 'find newer releases of PostgreSQL and the other packages, and say how to deploy them',
  recover: 'the last resort, when no majority can come back',
  adopt: 'take over a running cluster whose Terraform state is lost',
  destroy: 'remove a standalone cluster with all its data',
};

const width = Math.max(...Object.keys(commands).map((name) => name.length));

/** One line of help per command. */
export const commandList = Object.entries(commands)
  .map(([name, does]) => `  ${name.padEnd(width)}  ${does}`)
  .join('\n');

/**
 * @param {string} name
 * @returns {asserts name is keyof typeof commands}
 */
export function expectCommand(name) {
  if (Object.hasOwn(commands, name)) return;
  const given = JSON.stringify(name.length <= 63 ? name : `${name.slice(0, 63)}…`);
  throw new SetupError(`there is no command ${given}`, `choose one of ${Object.keys(commands).join(', ')}`);
}

/** What messages call the user's directory. */
export const projectNoun = isInstalled ? 'directory' : 'checkout';

/**
 * A command as this user types it, for messages.
 *
 * @param {keyof typeof commands} name
 * @param {string[]} args as they are typed in a shell
 */
export function commandName(name, ...args) {
  if (isInstalled) return ['npx pgraft-cluster', name, ...args].join(' ');
  return npmScript(name === 'start' ? 'npm start' : `npm run ${name}`, args);
}

/**
 * The shell's substitution of a command's output, which must be free of npm's banner.
 *
 * @param {keyof typeof commands} name
 * @param {string[]} args
 */
export function commandOutput(name, ...args) {
  return `$(${isInstalled ? commandName(name, ...args) : npmScript(`npm run -s ${name}`, args)})`;
}

/** @param {string} script @param {string[]} args */
function npmScript(script, args) {
  return args.length === 0 ? script : [script, '--', ...args].join(' ');
}

const scriptOfCheckout = new RegExp(`\\bnpm (?:start|run (${Object.keys(commands).join('|')}))\\b(?: --(?= ))?`, 'g');

/**
 * A server's message with the commands as this user types them. An image cannot know how the program was installed, so
 * its advice names those of a checkout. Not for logs or data, which are shown as they are.
 *
 * @param {string} message
 */
export function serverMessage(message) {
  return isInstalled ? message.replaceAll(scriptOfCheckout, (_, name = 'start') => commandName(name)) : message;
}

/**
 * Whether an npm script of any name runs this command. If so, npm has moved the options typed before `--` into
 * environment variables.
 *
 * @param {string} command such as status
 * @param {Readonly<Record<string, string | undefined>>} [environment]
 */
export function isRunByNpm(command, environment = process.env) {
  const { npm_lifecycle_event: event, npm_lifecycle_script: script = '' } = environment;
  return event === command || new RegExp(`pgraft[-_]cluster(\\.mjs)?["']? ["']?${command}\\b`).test(script);
}
