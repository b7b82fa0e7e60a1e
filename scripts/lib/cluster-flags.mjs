/**
 * Parses the flags of `npx pgraft_cluster`, as the cluster page documents them. It has no dependencies, so that a wrong
 * flag is refused before anything is installed.
 */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { commandList } from '../../base/commands.mjs';
import { programDirectory } from '../../base/directories.mjs';
import { SetupError } from '../../base/setup-error.mjs';

/** Copied from cluster/topology.ts, which plain Node cannot import. A test compares the two. */
export const mostNodes = 9;

/**
 * @typedef {{ action: 'init', nodes: number | undefined } | { action: 'status' } | { action: 'destroy' } | { action: 'help' } | { action: 'version' }} ClusterCall
 */

const actions = /** @type {const} */ (['init', 'status', 'destroy']);

export const usage = `Usage: npx --no-install pgraft-cluster <command> [arguments]

Deploy and operate a highly available PostgreSQL cluster. Run the commands in the directory of your CDKTF app.

${commandList}

Get help:
  help <command>   explain a command and its flags, as <command> --help does
  -h, --help       print this list
  --version        print the version of this program

The manual begins at ${join(programDirectory, 'docs', 'README.md')}.

In your own stack, the cluster's settings are the props of PgraftCluster. A standalone cluster is one that you run
without a CDKTF app. It takes its settings from the context in cdktf.json, or from PGRAFT_* variables.

For a standalone cluster, three commands have a second form:
  npx --no-install pgraft_cluster --docker (--init [--nodes N] | --status | --destroy)

  --init           create the cluster and wait until it is healthy; a healthy cluster is left as it is
  --nodes N        with --init: create N servers, from 1 to ${mostNodes} (default: the setting "nodes", or 3);
                   the number is remembered until --destroy
  --status         show the status; the exit status is 0 if healthy, 1 if not, and 2 if there is no cluster
  --destroy        remove the containers, the network and the volumes with all data, without asking
  --docker         run the servers in Docker, which is the default and the only choice`;

/**
 * Turns `help` into `--help`, and `help <command>` into `<command> --help`.
 *
 * @param {readonly string[]} args
 * @returns {readonly string[]}
 */
export function withHelpAsFlag(args) {
  const [first, topic = 'help'] = args;
  if (first !== 'help') return args;
  return topic === 'help' || topic.startsWith('-') ? ['--help'] : [topic, '--help'];
}

/**
 * What `args` ask for.
 *
 * @param {readonly string[]} args
 * @returns {ClusterCall}
 * @throws {SetupError} naming the flag, the cause and what to write instead
 */
export function readClusterFlags(args) {
  const values = parse(args);
  if (values.help) return { action: 'help' };
  if (values.version) return { action: 'version' };
  const asked = actions.filter((action) => values[action]);
  const [action] = asked;
  if (action === undefined)
    throw new SetupError(
      'nothing to do',
      'give a command, such as status or deploy; npx --no-install pgraft-cluster --help lists them all',
    );
  if (asked.length > 1) {
    throw new SetupError(`${asked.map((name) => `--${name}`).join(' and ')} exclude each other`, 'give one of them');
  }
  if (values.nodes !== undefined && action !== 'init') {
    throw new SetupError(
      `--nodes belongs to --init, not to --${action}`,
      `leave it out: --${action} is about the cluster that is there`,
    );
  }
  if (action !== 'init') return { action };
  return { action, nodes: values.nodes === undefined ? undefined : numberOfNodes(values.nodes) };
}

/** @param {readonly string[]} args */
function parse(args) {
  const flag = /** @type {const} */ ({ type: 'boolean' });
  try {
    return parseArgs({
      args: [...args],
      options: {
        docker: flag,
        init: flag,
        status: flag,
        destroy: flag,
        help: { ...flag, short: 'h' },
        version: flag,
        nodes: { type: 'string' },
      },
    }).values;
  } catch (error) {
    // only the first sentence is about the mistake, the others are Node's advice
    const [cause = ''] = (error instanceof Error ? error.message : String(error)).split(/\. |\n/);
    throw new SetupError(cause, 'see npx --no-install pgraft_cluster --help');
  }
}

/** @param {string} text */
function numberOfNodes(text) {
  const fits = /^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= mostNodes;
  if (fits) return Number(text);
  throw new SetupError(
    `--nodes ${JSON.stringify(text)} is no number of servers`,
    `choose a whole number from 1 to ${mostNodes}`,
  );
}
