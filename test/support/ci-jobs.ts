/** examples/deploy-from-ci: its app, and the shell steps of its jobs, each with the variables that its service would give it. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';

const example = join(import.meta.dirname, '..', '..', 'examples', 'deploy-from-ci');

type Variables = Readonly<Record<string, string>>;

export type StackName = 'staging' | 'production';
/** A job that is named after a stack deploys it. The steps of `weekly` are repeated for each of its checks. */
export type JobName = 'plan' | 'unlock' | 'weekly' | StackName;

export interface Step {
  readonly script: string;
  readonly env: Variables;
}

export interface Given {
  /** The secrets of every job. */
  readonly open: Variables;
  /** Those of jobs in the environment `staging`. @default - none */
  readonly staging?: Variables;
  /** Those of jobs in the environment `production`. */
  readonly production: Variables;
  /** The deploy was started by hand, with that choice. @default false */
  readonly allowDangerous?: boolean;
  /** What the user has chosen for the job `unlock`. */
  readonly lock?: { readonly stack: StackName; readonly id: string };
}

interface GithubJob {
  readonly environment?: string;
  readonly env?: Variables;
  readonly strategy?: { readonly matrix: { readonly check: readonly string[] } };
  readonly steps: readonly { readonly run?: string; readonly env?: Variables }[];
}

interface GitlabJob {
  readonly extends?: string;
  readonly environment?: string | { readonly name: string };
  readonly variables?: Variables;
  readonly parallel?: { readonly matrix: readonly [Partial<Record<'STACK' | 'CHECK', readonly string[]>>] };
  readonly script?: readonly string[];
}

/** Copies the example, with other values for these constants of its main.ts. */
export function copyExample(
  folder: string,
  constants: Readonly<Record<string, unknown>>,
  edit = (main: string) => main,
): void {
  cpSync(example, folder, { recursive: true });
  const main = Object.entries(constants).reduce(
    (text, [name, value]) => {
      const line = new RegExp(`^const ${name} = .*`, 'm');
      if (!line.test(text)) throw new Error(`the example has no constant ${name}`);
      return text.replace(line, `const ${name} = ${JSON.stringify(value)};`);
    },
    readFileSync(join(example, 'main.ts'), 'utf8'),
  );
  writeFileSync(join(folder, 'main.ts'), edit(main));
}

/** Without the steps that install programs. @param path of a workflow that was made from the example's */
export function stepsOf(
  service: 'github' | 'gitlab',
  name: JobName,
  given: Given,
  path = join(example, `${service}.yml`),
): Step[] {
  const file: unknown = parse(readFileSync(path, 'utf8'));
  return service === 'github'
    ? githubSteps((file as { jobs: Record<JobName, GithubJob> }).jobs[name], given)
    : gitlabSteps(file as Record<string, GitlabJob>, name, given);
}

function githubSteps({ environment = '', env: ofJob, strategy, steps }: GithubJob, given: Given): Step[] {
  const inputs: Variables = {
    'allow-dangerous': given.allowDangerous === true ? 'true' : '',
    ...(given.lock && { stack: given.lock.stack, unlock: given.lock.id }),
  };
  const withInputs = (value: string) =>
    value.replace(/^\$\{\{ inputs\.(\S+) \}\}$/, (_, key: string) => inputs[key] ?? '');
  const secrets = secretsOf(withInputs(environment), given);
  const evaluate = (value: string) =>
    withInputs(value).replace(/^\$\{\{ secrets\.(\w+) \}\}$/, (_, secret: string) => secrets[secret] ?? '');
  return (strategy?.matrix.check ?? ['']).flatMap((check) =>
    steps.flatMap(({ run, env }) =>
      run === undefined || run === 'npm ci'
        ? []
        : { script: run.replace('${{ matrix.check }}', check), env: mapped({ ...ofJob, ...env }, evaluate) },
    ),
  );
}

function gitlabSteps(file: Readonly<Record<string, GitlabJob>>, wanted: JobName, given: Given): Step[] {
  const name = given.allowDangerous === true ? 'allow-dangerous' : wanted;
  const { environment = '', variables, parallel, script = [] } = extended(file, name);
  const stack = parallel?.matrix[0].STACK?.find((one) => one === (given.lock?.stack ?? wanted));
  const own: Variables = {
    ...variables,
    ...(stack !== undefined && { CI_JOB_NAME: `${name}: [${stack}]`, STACK: stack }),
    ...(given.lock && { LOCK_ID: given.lock.id }),
  };
  const expand = (value: string, known: Variables) => value.replace(/^\$(\w+)$/, (_, key: string) => known[key] ?? '');
  const secrets = secretsOf(expand(typeof environment === 'string' ? environment : environment.name, own), given);
  const env = { ...secrets, ...mapped(own, (value) => expand(value, secrets)) };
  const envs = parallel?.matrix[0].CHECK?.map((CHECK) => ({ ...env, CHECK })) ?? [env];
  return envs.map((one) => ({ script: script.join('\n'), env: one }));
}

function extended(file: Readonly<Record<string, GitlabJob>>, name: string): GitlabJob {
  const job = file[name];
  if (job === undefined) throw new Error(`gitlab.yml has no job ${name}`);
  const base = job.extends === undefined ? {} : extended(file, job.extends);
  return { ...base, ...job, variables: { ...base.variables, ...job.variables } };
}

function secretsOf(environment: string, given: Given): Variables {
  return { ...given.open, ...((environment === 'staging' || environment === 'production') && given[environment]) };
}

function mapped(variables: Variables, change: (value: string) => string): Variables {
  return Object.fromEntries(Object.entries(variables).map(([name, value]) => [name, change(value)]));
}
