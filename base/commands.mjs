/** The commands of `npx pgraft-cluster <command>`. In a checkout, `npm run <command>` runs the same ones. */
import { isInstalled } from './directories.mjs';
import { shownArgument } from './redact.mjs';
import { SetupError } from './setup-error.mjs';

const deploying = {
  init: 'write the files of a new app that declares a cluster',
  provision: 'prepare the machines of hosts: Docker, the firewall and a disk for the data',
  plan: 'show what a deploy would do to the cluster, and change nothing',
  deploy: 'review your change, and then create or change the cluster',
  start: 'start stopped servers and repair the cluster; a standalone cluster is also deployed',
  'update-postgres': 'look for updates of PostgreSQL and the other packages, and say how to deploy them',
  destroy: 'remove a standalone cluster with all its data; for your own stack, use Terraform',
};

const watching = {
  status: "show whether the cluster is healthy, and each server's role and lag",
  diagnose: 'say why the database is slow, and how to end that',
  url: 'print the URL with which an application connects',
  psql: 'open psql on the primary, as the superuser',
  logs: "show the servers' logs, in the order of time",
  targets: 'print the addresses from which Prometheus collects the metrics',
};

const maintaining = {
  switchover: 'make another server the primary',
  maintain: 'stop one server, or each in turn, while you run a command or reboot its machine',
  drill: 'make a switchover under writes; with --faults, test the cluster by killing and hanging its servers',
  verify: 'check that all servers hold the same, intact data',
  reinit: "replace a standby's data with a copy of the primary's",
};

const backingUp = {
  backup: 'make a backup now, or test that the backups can be restored',
  backups: 'list the backups, and the times to which you can restore',
  restore: 'restore one database or a whole cluster from the backups',
};

const moving = {
  import: 'move a database from another PostgreSQL server into the cluster',
  dump: 'write a database into a file that a plain PostgreSQL server can load',
};

const rotating = {
  'rotate-password': 'give a database role a new, generated password',
  'rotate-tls': "replace the cluster's TLS certificate and its private key",
  'rotate-key': 'replace the key with which the servers authenticate each other',
};

const standingBy = {
  follow: 'make a standby cluster replay the newest backups of the cluster that it copies',
  promote: 'make a standby cluster accept writes, in place of the cluster that it copies',
};

const recovering = {
  recover: 'rebuild the cluster from one server, when a majority of the servers is lost for good',
  adopt: 'rebuild a lost Terraform state from the running cluster',
};

/** The headings of the help. Each command is in one group. */
const groups = {
  'Create and change a cluster': deploying,
  'Connect to it and watch it': watching,
  'Maintain and test the servers': maintaining,
  'Back up and restore': backingUp,
  'Move a database in or out': moving,
  'Replace a secret': rotating,
  'Keep a standby cluster at a second site': standingBy,
  'Recover from a loss': recovering,
};

/** Descriptions by name. `scripts/commands/<name>.ts` implements each command. */
export const commands = {
  ...deploying,
  ...watching,
  ...maintaining,
  ...backingUp,
  ...moving,
  ...rotating,
  ...standingBy,
  ...recovering,
};

const width = Math.max(...Object.keys(commands).map((name) => name.length));

/** The commands by task, with one line of help for each. */
export const commandList = Object.entries(groups)
  .map(([task, group]) => {
    const lines = Object.entries(group).map(([name, does]) => `  ${name.padEnd(width)}  ${does}`);
    return [`${task}:`, ...lines].join('\n');
  })
  .join('\n\n');

/**
 * @param {string} name
 * @returns {asserts name is keyof typeof commands}
 */
export function expectCommand(name) {
  if (Object.hasOwn(commands, name)) return;
  const given = JSON.stringify(shownArgument(name));
  throw new SetupError(`there is no command ${given}`, `choose one of ${Object.keys(commands).join(', ')}`);
}

/** What messages call the user's directory. */
export const projectNoun = isInstalled ? 'directory' : 'checkout';

/** The package is not on npm. Without this flag, npx would run a stranger's package of its name, with the user's secrets. */
export const installedProgram = 'npx --no-install pgraft-cluster';

/**
 * A command as this user types it, for messages.
 *
 * @param {keyof typeof commands} name
 * @param {string[]} args as they are typed in a shell
 */
export function commandName(name, ...args) {
  if (isInstalled) return [installedProgram, name, ...args].join(' ');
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
