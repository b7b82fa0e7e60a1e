/** The shell steps of the jobs in examples/deploy-from-ci, each with the variables that its service would give it. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';

type Variables = Readonly<Record<string, string>>;

export interface Step {
  readonly script: string;
  readonly env: Variables;
}

export interface Given {
  /** The secrets of every job. */
  readonly open: Variables;
  /** Those of jobs in the environment `production`. */
  readonly production: Variables;
  /** The run was started by hand, with that choice. @default false */
  readonly allowDangerous?: boolean;
}

interface GithubJob {
  readonly environment?: string;
  readonly steps: readonly { readonly run?: string; readonly env?: Variables }[];
}

interface GitlabJob {
  readonly environment?: string;
  readonly variables: Variables;
  readonly script: readonly string[];
}

type JobName = 'plan' | 'deploy';

/** Without the steps that install programs. */
export function stepsOf(service: 'github' | 'gitlab', name: JobName, given: Given): Step[] {
  const path = join(import.meta.dirname, '..', '..', 'examples', 'deploy-from-ci', `${service}.yml`);
  const file: unknown = parse(readFileSync(path, 'utf8'));
  return service === 'github'
    ? githubSteps((file as { jobs: Record<JobName, GithubJob> }).jobs[name], given)
    : gitlabSteps((file as Record<JobName, GitlabJob>)[name], given);
}

function githubSteps({ environment, steps }: GithubJob, given: Given): Step[] {
  const secrets = secretsOf(environment, given);
  const evaluate = (value: string) =>
    value
      .replace('${{ inputs.allow-dangerous }}', given.allowDangerous === true ? 'true' : '')
      .replace(/^\$\{\{ secrets\.(\w+) \}\}$/, (_, secret: string) => secrets[secret] ?? '');
  return steps.flatMap(({ run, env = {} }) =>
    run === undefined || run === 'npm ci' ? [] : { script: run, env: mapped(env, evaluate) },
  );
}

function gitlabSteps({ environment, variables, script }: GitlabJob, given: Given): Step[] {
  const secrets = secretsOf(environment, given);
  const own = mapped(variables, (value) => value.replace(/^\$(\w+)$/, (_, secret: string) => secrets[secret] ?? ''));
  const chosen = given.allowDangerous === true && { ALLOW_DANGEROUS: 'true' };
  return [{ script: script.join('\n'), env: { ...secrets, ...own, ...chosen } }];
}

function secretsOf(environment: string | undefined, { open, production }: Given): Variables {
  return environment === 'production' ? { ...open, ...production } : open;
}

function mapped(variables: Variables, change: (value: string) => string): Variables {
  return Object.fromEntries(Object.entries(variables).map(([name, value]) => [name, change(value)]));
}
