/** Plans the stack without side effects: it is synthesized to a separate directory, and the state is not locked. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { reportsLoss } from '../../cluster/marker.js';
import { projectEnvironment } from '../../cluster/settings/load.js';
import type { ClusterSettings } from '../../cluster/settings/schema.js';
import { stackId } from '../../cluster/state-path.js';
import { UserError } from './errors.js';
import { clusterDirectory, programDirectory, projectDirectory } from './paths.js';
import { outcomeOf, type Outcome, type Shell } from './shell.js';
import { forgetElsewhere, terraformEnvironment } from './terraform.js';

export interface StackPlan {
  /** The output of `terraform show -json`. */
  readonly json: string;
  /** The human-readable plan. */
  readonly text: string;
}

export interface PlanOptions {
  /** Check Docker for drift since the last deploy. If false, the state is trusted. */
  readonly refresh: boolean | Promise<boolean>;
  /** @default - the cluster's own, beside its state */
  readonly directory?: string;
  /** Settings in place of the declared ones. @default - none */
  readonly variables?: Readonly<Record<string, string>>;
}

/** The output directory for plans, which deploys never use or lock. */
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
  { refresh, directory = planDirectory(settings.prefix), variables }: PlanOptions,
): Promise<StackPlan> {
  const env = {
    ...projectEnvironment(projectDirectory),
    ...terraformEnvironment(program, false),
    ...variables,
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
      const errors = terraformErrors(output.stderr);
      return outcome.ok || errors === '' ? outcome : { ...outcome, problem: errors };
    };
    const planArguments = ['plan', '-input=false', '-no-color', '-lock=false', '-out=tfplan', ...options];
    // Terraform saves a plan that the marker refuses, and the review explains it
    const isSaved = ({ ok, problem }: Outcome) => ok || reportsLoss(problem);
    rmSync(join(stack, 'tfplan'), { force: true });
    let planned = await terraform(planArguments, limits.plan);
    if (!isSaved(planned)) {
      // the directory is new, or the provider, its version or its build has changed since init
      rmSync(join(stack, '.terraform.lock.hcl'), { force: true });
      expectDone('init', await terraform(['init', '-input=false', '-no-color', '-lock=false'], limits.init));
      planned = await terraform(planArguments, limits.plan);
    }
    if (!isSaved(planned)) expectDone('plan', planned);
    const shown = await terraform(['show', '-json', '-no-color', 'tfplan'], limits.show);
    expectDone('show', shown);
    return { json: shown.stdout, text: changesOnly(planned.stdout) };
  }

  function expectDone(action: string, { ok, problem }: Outcome): void {
    if (!ok) throw new UserError(`${program} ${action} failed: ${problem}`);
  }
}

/** Terraform's errors on one line, without borders, warnings and source locations. */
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

/** The output of `terraform plan` without the refresh messages and the closing instructions. */
export function changesOnly(text: string): string {
  const lines = text.split('\n').filter((line) => !/: (Refreshing state\.\.\.|Reading\.\.\.|Read complete)/.test(line));
  // another rule stands between the changes that were made outside of Terraform and the plan
  return lines
    .join('\n')
    .replace(/^─{20,}\n+Saved the plan to:[^]*/m, '')
    .trim();
}

/** The API version of Docker 20.10, the oldest supported engine. */
const apiVersion = '1.41';

/**
 * Run `work` with an environment that points to a stub engine, which answers only pings. This allows a plan without
 * Docker: the Docker providers do not start without a ping, even when they make no other request.
 */
export async function withDockerStandIn<T>(work: (env: Readonly<Record<string, string>>) => Promise<T>): Promise<T> {
  // a socket path is limited to about 100 characters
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
    // an empty variable counts as unset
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
