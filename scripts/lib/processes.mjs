/**
 * Inspects the process tree, through /proc on Linux and ps elsewhere.
 *
 * This is plain JavaScript because hooks use it before they load anything that needs compiling.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';

/**
 * @typedef {object} ProcessFacts
 * @property {number} pid
 * @property {number} parent
 * @property {readonly string[]} command program and arguments
 */

/**
 * Facts of a running process; undefined when there is none.
 *
 * @callback Describe
 * @param {number} pid
 * @returns {ProcessFacts | undefined}
 */

/** In this variable scripts/hooks/run.mjs passes on the process id that Terraform gives every hook. */
export const callerVariable = 'PGRAFT_HOOK_CALLER';

/** @type {Describe} */
export const describeProcess = (pid) => (existsSync('/proc/self/stat') ? fromProc(pid) : fromPs(pid));

/** Process `from` and its ancestors, nearest first, without init. */
export function ancestors(describe = describeProcess, from = process.pid) {
  const found = [];
  for (let facts = describe(from); facts !== undefined && facts.pid > 1; facts = describe(facts.parent)) {
    found.push(facts);
  }
  return found;
}

/**
 * The terraform (or tofu) process that this process runs under; undefined when started by hand. A hook knows its id, so
 * its name is of no account.
 *
 * @param {Describe} describe
 * @param {{ from?: number, binary?: string | undefined, caller?: number }} [options]
 */
export function ancestorTerraform(
  describe = describeProcess,
  { from = process.pid, binary = process.env['TERRAFORM_BINARY_NAME'], caller = callerOfHook() } = {},
) {
  if (caller > 0) return runsUnder(caller, describe, from) ? describe(caller) : undefined;
  return ancestors(describe, from).find((facts) => isTerraform(facts, binary));
}

/** 0 outside a hook. */
function callerOfHook() {
  return Number(process.env[callerVariable] ?? 0);
}

/** @type {{ terraform: ProcessFacts | undefined } | undefined} */
let run;

/** ancestorTerraform(), cached: after that process exits, it can no longer be found among the ancestors. */
export function terraformOfRun() {
  run ??= { terraform: ancestorTerraform() };
  return run.terraform;
}

/**
 * Whether process `ancestor` is still running and started this one, directly or indirectly.
 *
 * @param {number} ancestor
 * @param {Describe} describe
 */
export function runsUnder(ancestor, describe = describeProcess, from = process.pid) {
  return ancestors(describe, from).some(({ parent }) => parent === ancestor);
}

/** Every terraform (or tofu) process of this machine. */
export function runningTerraform(binary = process.env['TERRAFORM_BINARY_NAME']) {
  return listProcesses().filter((facts) => facts.pid === callerOfHook() || isTerraform(facts, binary));
}

/** @param {ProcessFacts} facts @param {string | undefined} binary */
function isTerraform({ command }, binary) {
  const programs = ['terraform', 'tofu', ...(binary === undefined ? [] : [basename(binary)])];
  return programs.includes(basename(command[0] ?? ''));
}

/**
 * Whether the run of `terraform` (see ancestorTerraform) tears the whole cluster down.
 *
 * This reads the live process's command line, which cannot be stale after an interrupted run.
 *
 * @param {ProcessFacts | undefined} terraform
 */
export function isTearingDown(terraform) {
  return terraform !== undefined && isDestroy(terraform.command);
}

/**
 * Whether a terraform command line destroys everything: `destroy` or `apply -destroy` without targets.
 *
 * @param {readonly string[]} command
 * @param {Readonly<Record<string, string | undefined>>} env inherited from terraform; it may add arguments
 */
export function isDestroy(command, env = process.env) {
  const given = command.slice(1);
  const action = given.find((arg) => !arg.startsWith('-'));
  const added = [env['TF_CLI_ARGS'], env[`TF_CLI_ARGS_${action ?? ''}`]].flatMap((text) => text?.split(/\s+/) ?? []);
  const args = [...given, ...added];
  if (args.some((arg) => /^--?(target|exclude)(=|$)/.test(arg))) return false;
  return action === 'destroy' || (action === 'apply' && args.some((arg) => /^--?destroy(=true)?$/.test(arg)));
}

/**
 * The cdktf subcommand, such as `deploy`; undefined if the process is not cdktf.
 *
 * @param {ProcessFacts} facts
 */
export function actionOf({ command }) {
  const program = command.slice(0, 3).findIndex((part) => ['cdktf', 'cdktf.js'].includes(basename(part)));
  if (program === -1) return undefined;
  return command.slice(program + 1).find((part) => !part.startsWith('-'));
}

/** @returns {ProcessFacts[]} */
function listProcesses() {
  if (!existsSync('/proc/self/stat')) return listFromPs();
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  return pids.flatMap((pid) => fromProc(Number(pid)) ?? []);
}

/** @type {Describe} */
function fromProc(pid) {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // the second field is the name in parentheses, which may itself hold spaces and parentheses
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const command = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').slice(0, -1);
    return { pid, parent: Number(fields[1]), command };
  } catch {
    return undefined;
  }
}

/** @type {Describe} */
function fromPs(pid) {
  try {
    return readPsLine(ps(['-p', String(pid)]));
  } catch {
    return undefined;
  }
}

function listFromPs() {
  return ps(['-A'])
    .split('\n')
    .flatMap((line) => readPsLine(line) ?? []);
}

/** @param {readonly string[]} which */
function ps(which) {
  return execFileSync('ps', ['-ww', '-o', 'pid=,ppid=,command=', ...which], { encoding: 'utf8' });
}

/**
 * A line of `ps -o pid=,ppid=,command=`; arguments are taken to be without spaces.
 *
 * @param {string} line
 * @returns {ProcessFacts | undefined}
 */
export function readPsLine(line) {
  const [pid, parent, ...command] = line.trim().split(/\s+/);
  if (parent === undefined || command.length === 0) return undefined;
  return { pid: Number(pid), parent: Number(parent), command };
}
