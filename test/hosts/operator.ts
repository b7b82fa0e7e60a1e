/** Somebody with a checkout of their own, who types commands for a cluster on test hosts. */
import { readFileSync } from 'node:fs';
import { ClusterProject, type Context } from '../support/cluster-project.js';
import { withProgram } from '../support/page-blocks.js';
import { run, type Ended, type RunOptions } from '../support/shell.js';
import type { Rig, TestHost } from './rig.js';

export interface OperatorOptions {
  /** Of their shell. */
  readonly env?: Readonly<Record<string, string>>;
  /** They sit at this host, and use its engine as the local one. @default - at a computer of their own */
  readonly at?: TestHost;
}

/** Milliseconds for one command. A deploy copies images to three hosts, perhaps beside another test. */
export const commandDeadline = 10 * 60_000;

/** The usual ports, which every test host has free. */
const usualPorts = { postgresPort: 5432, raftPort: 7001 };

/**
 * A new cluster on machines must say whether it has backups, and who closes its ports. `undefined` in a context takes
 * such an answer back, as code for a released version needs it for `firewall`.
 */
function withUsual(context: Context, { env = {} }: OperatorOptions): Context {
  const hasHosts = context['hosts'] !== undefined || 'PGRAFT_HOSTS' in env;
  return { ...usualPorts, backup: false, ...(hasHosts && { firewall: 'own' }), ...context };
}

export class Operator {
  private constructor(
    private readonly rig: Rig,
    readonly project: ClusterProject,
    private readonly options: OperatorOptions,
  ) {}

  /** All operators of one test file have the same prefix. */
  static async open(rig: Rig, context: Context = {}, options: OperatorOptions = {}): Promise<Operator> {
    return new Operator(rig, await ClusterProject.open(withUsual(context, options)), options);
  }

  get prefix(): string {
    return this.project.prefix;
  }

  /** The text of the CA's certificate. */
  get authority(): string {
    return readFileSync(this.project.file('ca.crt'), 'utf8');
  }

  configure(context: Context): void {
    this.project.configure(withUsual(context, this.options));
  }

  async run(command: readonly string[], options: RunOptions = {}): Promise<Ended> {
    const { at, env } = this.options;
    const [program, ...args] = at === undefined ? this.rig.asOperator(command) : at.inNetwork(command);
    const variables = { CI: 'true', ...(at && { DOCKER_HOST: at.socket }), ...env, ...options.env };
    return this.project.run(program, args, { deadline: commandDeadline, ...options, env: variables });
  }

  /** `npm run <script> -- <args>`, once setup has found everything in place. */
  async npm(script: string, ...args: string[]): Promise<Ended> {
    return this.run(['node', 'scripts/run.mjs', script, ...args]);
  }

  /** @returns its standard output @throws Error with all of it when the command fails */
  async must(script: string, ...args: string[]): Promise<string> {
    return succeeded(await this.npm(script, ...args)).stdout.trim();
  }

  /** One plain `cdktf deploy`. */
  async tryDeploy(): Promise<Ended> {
    return this.run(['node_modules/.bin/cdktf', 'deploy', '*', '--auto-approve']);
  }

  /** The same. @returns its output @throws Error with that when it fails */
  async deploy(): Promise<string> {
    return succeeded(await this.tryDeploy()).output;
  }

  /** Commands of the manual, with the test's prefix. @throws Error with their output when one fails */
  async type(script: string): Promise<void> {
    const typed = withProgram(script, this.project.directory);
    succeeded(await this.run(['bash', '-ec', typed.replaceAll(/(?<!\.)\bpgraft\b/g, this.prefix)]));
  }

  /** What the servers that can be asked have said last. */
  async logs(): Promise<string> {
    const tails = this.rig.hosts.map(async ({ id, engine }) => {
      const script =
        'for name in $(docker "$@" ps -a --format {{.Names}}); do echo "--- $name"; docker "$@" logs --tail 40 "$name" 2>&1; done';
      return `=== host ${id}\n${(await run('bash', ['-c', script, 'logs', ...engine])).output}`;
    });
    return (await Promise.all(tails)).join('\n');
  }

  async close(): Promise<void> {
    await this.project.close();
  }
}

/** The setting `hosts`. */
export function hostsSetting(hosts: readonly TestHost[]): Record<number, string> {
  return Object.fromEntries(hosts.map(({ ssh }, index) => [index + 1, ssh]));
}

/** Containers, volumes and networks, beyond those of an empty engine. */
export async function objectsOn(hosts: readonly TestHost[]): Promise<string[]> {
  const lists = [
    ['ps', '--all', '--format', '{{.Names}}'],
    ['volume', 'ls', '--format', '{{.Name}}'],
    ['network', 'ls', '--filter', 'type=custom', '--format', '{{.Name}}'],
  ];
  const outputs = await Promise.all(hosts.flatMap((host) => lists.map(async (list) => host.docker(...list))));
  return outputs.flatMap((output) => output.split('\n')).filter((name) => name !== '');
}

/** Each container of a cluster, with its id and its last start. */
export async function containersOn(hosts: readonly TestHost[]): Promise<string[]> {
  const inspected = hosts.map(async (host) => {
    const ids = await host.docker('ps', '--all', '--quiet', '--filter', 'label=pgraft.cluster');
    return (
      await host.docker('inspect', '--format', '{{.Name}} {{.Id}} {{.State.StartedAt}}', ...ids.split('\n'))
    ).split('\n');
  });
  return (await Promise.all(inspected)).flat().sort();
}

function succeeded(ended: Ended): Ended {
  if (ended.status !== 0) throw new Error(`the command ended with status ${ended.status}:\n${ended.output}`);
  return ended;
}
