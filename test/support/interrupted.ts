/** A command at a terminal, interrupted at a given moment as Ctrl-C does it, or left alone. */
import { existsSync, readFileSync, readlinkSync, rmSync, truncateSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { lockInfoPath } from '../../cluster/state-path.js';
import { backupsVolume } from '../../cluster/topology.js';
import { runningTerraform } from '../../scripts/lib/processes.mjs';
import { terraformLine } from '../../scripts/operations/deploy/deploy-lines.js';
import type { ClusterProject } from './cluster-project.js';
import { awaitUnlocked } from './docker-objects.js';
import { closely, eventually } from './eventually.js';
import { dockerLines, run, stackTrace } from './shell.js';
import { ctrlC, openTerminal, type Terminal } from './terminal.js';

/** What users type. `npm start` without what setup.mjs does before, which is nothing on a machine that is set up. */
export const commands = {
  'npm start': 'npm exec --offline -- node scripts/run.mjs start --yes',
  'npm run destroy': 'npm run destroy -- --yes',
  'npm run switchover': 'npm run switchover',
  'npm run maintain': "npm run maintain -- replica2 -- sh -c 'echo the command runs; sleep 2'",
  'npm run drill': 'npm run drill',
  'npm run rotate-key': 'npm run rotate-key',
  'cdktf deploy': "env CHECKPOINT_DISABLE=1 npx cdktf deploy '*' --auto-approve",
  'cdktf destroy': "env CHECKPOINT_DISABLE=1 npx cdktf destroy '*' --auto-approve",
} as const;

export type CommandName = keyof typeof commands;

/** So many milliseconds after the command has printed what fits `line`, or Terraform works on the stack; without either, after its start. */
export interface Moment {
  readonly line?: RegExp;
  readonly terraform?: 'works';
  readonly plus?: number;
}

export interface Run {
  readonly status: number;
  readonly milliseconds: number;
  readonly output: string;
  /** Terraform was at work when it was interrupted. */
  readonly begun: boolean;
  /** It had not ended by itself when the moment came. */
  readonly interrupted: boolean;
}

const deadline = 180_000;

export function describeMoment({ line, terraform, plus = 0 }: Moment): string {
  const after = terraform === undefined ? 'start' : `Terraform ${terraform}`;
  return `${line === undefined ? after : line.source.replaceAll('\\', '')} + ${plus} ms`;
}

/** Whether a Terraform runs where the stack is: the npm commands say nothing of `terraform init`. */
function terraformWorks({ directory }: ClusterProject): boolean {
  return runningTerraform().some(({ pid }) => {
    try {
      const place = readlinkSync(`/proc/${pid}/cwd`);
      return place.startsWith(join(directory, '')) && place.includes('stacks');
    } catch {
      return false; // it has ended meanwhile
    }
  });
}

export interface AtTerminal {
  /** Added to the environment of the command. */
  readonly env?: Readonly<Record<string, string>>;
  /** What is done at the moment. @default - Ctrl-C is pressed */
  readonly act?: (terminal: Terminal) => void;
}

const pressCtrlC = (terminal: Terminal) => {
  terminal.type(ctrlC);
};

/** Run a command to its end; with `moment`, interrupt it then. */
export async function runAtTerminal(
  project: ClusterProject,
  name: CommandName,
  moment?: Moment,
  { env = {}, act = pressCtrlC }: AtTerminal = {},
): Promise<Run> {
  const begin = performance.now();
  const log = project.file('cdktf.log');
  rmSync(log, { force: true });
  const said = (shown: string) =>
    [shown, existsSync(log) ? readFileSync(log, 'utf8') : ''].flatMap((text) => text.split('\n')).map(terraformLine);
  const terminal = openTerminal(commands[name], { cwd: project.directory, columns: 200, rows: 50, env });
  try {
    let ended = false;
    const end = terminal.end(deadline).finally(() => (ended = true));
    // when the moment never comes, that is what is reported
    end.catch(() => undefined);
    if (moment !== undefined) {
      const { line, plus = 0 } = moment;
      const output = () => stripVTControlCharacters(terminal.output());
      const hasSaid = () => line === undefined || said(output()).some((text) => line.test(text));
      const reached = () => ended || (moment.terraform === undefined ? hasSaid() : terraformWorks(project));
      await eventually(
        `${describeMoment(moment)} of ${name}`,
        () => ({ reached: reached(), output: output() }),
        (seen) => seen.reached,
        deadline,
        closely,
      );
      await Promise.race([end, new Promise((resolve) => setTimeout(resolve, plus))]);
    }
    const interrupted = moment !== undefined && !ended;
    const begun = interrupted && terraformWorks(project);
    if (interrupted) act(terminal);
    const status = await end;
    const output = stripVTControlCharacters(terminal.output());
    return {
      status,
      milliseconds: Math.round(performance.now() - begin),
      output,
      begun,
      interrupted,
    };
  } finally {
    terminal.close();
  }
}

/** Leave the cluster's state as a Terraform does that is killed while it writes it. */
export function cutState(project: ClusterProject): void {
  const path = project.file('terraform.cluster.tfstate');
  truncateSync(path, Math.floor(statSync(path).size / 2));
  writeFileSync(lockInfoPath(path), '{}');
}

/** What is wrong with how an interrupted command ended; empty when nothing is. Plain cdktf has a status and words of its own. */
export function faultsOfEnd(name: CommandName, { status, output, begun }: Run): string[] {
  if (!name.startsWith('npm')) return [];
  return [
    ...(status === 130 ? [] : [`status ${status}`]),
    ...(stackTrace.test(output) ? [`a stack trace: ${output}`] : []),
    ...(begun && !/interrupted/i.test(output) ? [`no word about it: ${output}`] : []),
  ];
}

/** What is wrong with a cluster that should be as one whose deploy was never interrupted; empty when nothing is. */
export async function faultsOfCluster(
  project: ClusterProject,
  servers: readonly string[] = ['primary', 'replica1', 'replica2'],
): Promise<string[]> {
  const { prefix } = project;
  const names = servers.map((name) => project.container(name));
  const volumes = [...names.map((name) => `${name}-data`), backupsVolume(prefix)];
  const wanted = [...names, ...volumes, `${prefix}-network`].sort();
  const found = await strays(prefix);
  const status = await project.npm('status');
  const diff = await project.cdktf('diff', 'cluster');
  return [
    ...(found.join() === wanted.join() ? [] : [`in Docker: ${found.join(' ')}`]),
    ...(status.status === 0 ? [] : [`npm run status: ${status.output}`]),
    ...(diff.status === 0 && diff.output.includes('found no differences') ? [] : [`cdktf diff: ${diff.output}`]),
    ...(await leftRunning(project)),
  ];
}

/** What is left of a cluster that should be as one whose destroy was never interrupted; empty when nothing is. */
export async function faultsOfNothing(project: ClusterProject): Promise<string[]> {
  const found = await strays(project.prefix);
  const files = await run('sh', ['-c', 'ls -A "$1" 2>/dev/null', 'ls', project.file('')]);
  const kept = [
    'cdktf.out',
    // what it said last, also when it removed the cluster
    'cdktf.log',
    // of npm run plan
    'plan.out',
    // of the plain cdktf, whose end frees it
    'operation.lock',
    // of a deploy that ended before it had anything: plain cdktf then has nothing to destroy, and runs no hook that takes it away
    'cluster.json',
    'terraform.cluster.tfstate',
    'terraform.cluster.tfstate.backup',
  ];
  const strange = files.stdout.split('\n').filter((name) => name !== '' && !kept.includes(name));
  return [
    ...(found.length === 0 ? [] : [`in Docker: ${found.join(' ')}`]),
    ...(strange.length === 0 ? [] : [`files: ${strange.join(' ')}`]),
    ...resourcesLeft(project),
    ...(await leftRunning(project)),
  ];
}

function resourcesLeft(project: ClusterProject): string[] {
  try {
    const state = JSON.parse(readFileSync(project.file('terraform.cluster.tfstate'), 'utf8')) as {
      resources: unknown[];
    };
    return state.resources.length === 0 ? [] : [`state: ${state.resources.length} resources`];
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT' ? [] : [`state: ${String(error)}`];
  }
}

/** By name, not by label: also what has lost its label. */
async function strays(prefix: string): Promise<string[]> {
  await awaitUnlocked(prefix);
  const lists = await Promise.all([
    dockerLines('ps', '--all', '--format', '{{.Names}}'),
    dockerLines('volume', 'ls', '--format', '{{.Name}}'),
    dockerLines('network', 'ls', '--format', '{{.Name}}'),
  ]);
  return lists
    .flat()
    .filter((name) => name.startsWith(`${prefix}-`))
    .sort();
}

/** Locks, and processes that still work in the project's directory. */
async function leftRunning(project: ClusterProject): Promise<string[]> {
  const locks = await run('find', [project.file(''), '-name', '*.lock.info']);
  const script =
    'for p in /proc/[0-9]*; do case "$(readlink "$p/cwd")" in "$1"*) tr "\\0" " " <"$p/cmdline"; echo;; esac; done';
  const processes = await run('sh', ['-c', script, 'sh', join(project.directory, '')]);
  return [
    ...locks.stdout.split('\n').filter((path) => path.endsWith('.lock.info')),
    ...processes.stdout
      .split('\n')
      .filter((line) => line.trim() !== '')
      .map((line) => `still runs: ${line}`),
  ];
}
