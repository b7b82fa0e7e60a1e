/** The commands of `npx pgraft-cluster <command>`. In a checkout, `npm run <command>` runs the same ones. */

/** Descriptions by name. `scripts/<name>.ts` implements each command. */
export const commands = {
  start: 'bring the cluster up: create what is missing, start what was stopped',
  status: 'containers, roles, Raft, lag, and what is wrong',
  url: 'the URL that connects to the writable server',
  psql: "the superuser's psql on the writable server",
  logs: "the servers' logs, merged in time",
  plan: 'what start would change, changing nothing',
  switchover: 'make another server the primary',
  maintain: 'take one server out of service while a command runs',
  verify: 'check that all servers hold the same, sound data',
  drill: 'rehearse a failover',
  backup: 'make a backup now, or rehearse a restore',
  backups: 'the backups that there are, and the moments that can be restored',
  restore: 'a cluster from a backup, beside this one or in place of a lost one',
  'rotate-key': 'change the key that the servers prove to each other',
  'update-postgres': 'have the next start bring the newest minor release of PostgreSQL',
  recover: 'the last resort, when no majority can come back',
  adopt: 'take over a running cluster whose Terraform state is lost',
  destroy: 'remove the cluster with all its data',
};

const width = Math.max(...Object.keys(commands).map((name) => name.length));

/** One line of help per command. */
export const commandList = Object.entries(commands)
  .map(([name, does]) => `  ${name.padEnd(width)}  ${does}`)
  .join('\n');

/**
 * Rewrite a checkout's commands in `text` to those of the installed package. A deploy with arguments for Terraform is
 * advice for a user's own stack, and stays.
 *
 * @param {string} text
 * @returns {string}
 */
export function asInstalled(text) {
  const names = Object.keys(commands).join('|');
  return text
    .replaceAll(new RegExp(`\\bnpm run (?:-s |--silent )?(${names})\\b(?: --(?= ))?`, 'g'), 'npx pgraft-cluster $1')
    .replaceAll(/\bnpm start\b(?: --(?= ))?/g, 'npx pgraft-cluster start')
    .replaceAll(/(?<!TF_CLI_ARGS_apply=\S+ )\bnpx cdktf deploy(?: '\*')?/g, 'npx pgraft-cluster start')
    .replaceAll(/\bnpx cdktf destroy(?: '\*')?/g, 'npx pgraft-cluster destroy')
    .replaceAll(/\b(this|that|another) checkout\b/g, '$1 directory');
}

/** Apply `asInstalled` to everything that this process prints from now on. */
export function printAsInstalled() {
  for (const stream of [process.stdout, process.stderr]) {
    const write = stream.write.bind(stream);
    stream.write = /** @type {typeof stream.write} */ (
      (/** @type {string | Uint8Array} */ chunk, /** @type {any[]} */ ...rest) =>
        write(typeof chunk === 'string' ? asInstalled(chunk) : chunk, ...rest)
    );
  }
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
