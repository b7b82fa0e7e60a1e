/** Plans the stack without changing anything: synthesized to a directory of its own, without a lock on the state. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { projectEnvironment } from '../../cluster/load-settings.js';
import type { ClusterSettings } from '../../cluster/settings.js';
import { stackId } from '../../cluster/state-path.js';
import { UserError } from './errors.js';
import { clusterDirectory, programDirectory, projectDirectory } from './paths.js';
import { outcomeOf, type Outcome, type Shell } from './shell.js';
import { forgetElsewhere, terraformEnvironment } from './terraform.js';

export interface StackPlan {
  /** `terraform show -json` of it. */
  readonly json: string;
  /** What Terraform prints of it for people. */
  readonly text: string;
}

export interface PlanOptions {
  /** Look at Docker for what was changed since the last deploy; without, the state is believed. */
  readonly refresh: boolean | Promise<boolean>;
  /** @default - the cluster's own, beside its state */
  readonly directory?: string;
}

/** Where the stack of a plan is synthesized to: neither a deploy nor its locks are there. */
export function planDirectory(prefix: string): string {
  return join(clusterDirectory(prefix), 'plan.out');
}

type Environment = Readonly<Record<string, string | undefined>>;

const limits = { synthesize: 60_000, init: 180_000, plan: 120_000, show: 30_000 };

/**
 * @param program name of the Terraform program
 * @throws UserError when the stack cannot be synthesized or planned
 */
export async function planStack(
  settings: Pick<ClusterSettings, 'prefix' | 'dockerProvider'>,
  program: string,
  $: Shell,
  { refresh, directory = planDirectory(settings.prefix) }: PlanOptions,
): Promise<StackPlan> {
  const env = {
    ...projectEnvironment(projectDirectory),
    ...terraformEnvironment(program, false),
    TF_IN_AUTOMATION: '1',
    CDKTF_OUTDIR: directory,
  };
  forgetElsewhere(directory, projectDirectory, settings.prefix);
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const synthesis = $({ cwd: projectDirectory, env, timeout: limits.synthesize, input: '' });
  const synthesized = outcomeOf(
    await synthesis`node ${join(programDirectory, 'scripts/synth.mjs')}`,
    'synthesis',
    limits.synthesize,
  );
  if (!synthesized.ok) throw new UserError(`the stack cannot be synthesized: ${synthesized.problem}`);
  const stack = join(directory, 'stacks', stackId);
  if (await refresh) return plan(env, []);
  return withDockerStandIn(async (more) => plan({ ...env, ...more }, ['-refresh=false']));

  async function plan(environment: Environment, options: readonly string[]): Promise<StackPlan> {
    const terraform = async (args: readonly string[], limit: number): Promise<Outcome> => {
      const output = await $({ cwd: stack, env: environment, timeout: limit, input: '' })`${program} ${args}`;
      const outcome = outcomeOf(output, `${program} ${args[0] ?? ''}`, limit);
      const told = terraformErrors(output.stderr);
      return outcome.ok || told === '' ? outcome : { ...outcome, problem: told };
    };
    const planArguments = ['plan', '-input=false', '-no-color', '-lock=false', '-out=tfplan', ...options];
    let planned = await terraform(planArguments, limits.plan);
    if (!planned.ok) {
      // the directory is new, or what it was made ready for has changed: the provider, its version, its build
      rmSync(join(stack, '.terraform.lock.hcl'), { force: true });
      expectDone('init', await terraform(['init', '-input=false', '-no-color', '-lock=false'], limits.init));
      planned = await terraform(planArguments, limits.plan);
    }
    expectDone('plan', planned);
    const shown = await terraform(['show', '-json', '-no-color', 'tfplan'], limits.show);
    expectDone('show', shown);
    return { json: shown.stdout, text: changesOnly(planned.stdout) };
  }

  function expectDone(action: string, { ok, problem }: Outcome): void {
    if (!ok) throw new UserError(`${program} ${action} failed: ${problem}`);
  }
}

/** Pure: what Terraform calls errors, on one line: without its border, its warnings, and where in the synthesized file that is. */
export function terraformErrors(stderr: string): string {
  const text = stderr.replaceAll(/^[│╷╵] ?/gm, '');
  const errors = text.split(/^(?=Error: |Warning: )/m).filter((part) => part.startsWith('Error: '));
  const paragraphs = errors
    .flatMap((error) => error.split(/\n\s*\n/))
    .map((part) =>
      part
        .trim()
        .replaceAll(/\s+/g, ' ')
        .replace(/[.,;]$/, ''),
    );
  return paragraphs.filter((part) => part !== '' && !/^(with|on) \S+( line \d+)?,/.test(part)).join('; ');
}

/** Pure: what `terraform plan` prints, without how it got there and what to do with the file. */
export function changesOnly(text: string): string {
  const lines = text.split('\n').filter((line) => !/: (Refreshing state\.\.\.|Reading\.\.\.|Read complete)/.test(line));
  const end = lines.findIndex((line) => /^─{20,}$/.test(line));
  return (end === -1 ? lines : lines.slice(0, end)).join('\n').trim();
}

/** The oldest that the engines have which we support (20.10). */
const apiVersion = '1.41';

/** Do `work` with an environment in which a Docker engine answers pings. */
export async function withDockerStandIn<T>(work: (env: Readonly<Record<string, string>>) => Promise<T>): Promise<T> {
  // short: the path of a socket may have some hundred characters only
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-'));
  const socket = join(directory, 'docker.sock');
  const server = createServer(({ url = '' }, response) => {
    const ping = /^(\/v[\d.]+)?\/_ping$/.test(url);
    response.writeHead(ping ? 200 : 503, { 'api-version': apiVersion, ostype: 'linux' });
    response.end(ping ? 'OK' : JSON.stringify({ message: 'Docker is out of reach' }));
  });
  try {
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject).listen(socket, resolve);
    });
    // an empty one counts as none
    return await work({
      DOCKER_HOST: `unix://${socket}`,
      DOCKER_TLS_VERIFY: '',
      DOCKER_CERT_PATH: '',
      DOCKER_CONTEXT: '',
    });
  } finally {
    server.closeAllConnections();
    server.close();
    rmSync(directory, { recursive: true, force: true });
  }
}
