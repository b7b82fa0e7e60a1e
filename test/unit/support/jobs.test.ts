/** The jobs of the workflow for pull requests. changed.test.ts has the jobs that a change chooses. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { mustRun } from '../../support/shell.js';
import { jobs, jobsFor, shareOf, withinGate } from '../../tiers/changed/jobs.js';
import { staticChecks } from '../../tiers/changed/table.js';
import { gateFiles } from '../../tiers/tiers.js';

interface WorkflowJob {
  readonly needs?: string | readonly string[];
  readonly if?: string;
  readonly strategy?: unknown;
  readonly steps: readonly { readonly run?: string; readonly env?: Readonly<Record<string, string>> }[];
}

const root = join(import.meta.dirname, '..', '..', '..');
const directory = mkdtempSync(join(tmpdir(), 'pgraft-jobs-'));
afterAll(() => {
  rmSync(directory, { recursive: true });
});

describe('the jobs', () => {
  /** What .ci/run is told to print, and to run. */
  async function plan(...args: string[]) {
    const file = join(directory, args.join(''));
    writeFileSync(file, '');
    const program = ['--import', 'tsx', 'test/tiers/changed/run.ts', file];
    const { stdout } = await mustRun(process.execPath, [...program, ...args], { cwd: root });
    return { printed: stdout.trim().split('\n'), planned: readFileSync(file, 'utf8').split('\n').filter(Boolean) };
  }

  it('together have every check and every test file of .ci/run exactly once', async () => {
    const { printed: listed, planned } = await plan('--list-jobs');
    expect({ listed, planned }).toEqual({ listed: jobs, planned: [] });
    const plans = await Promise.all(listed.map(async (job) => (await plan('--job', job)).planned));
    // each job has a machine of its own to prepare
    const preparations = ['check setup', 'check programs of the test hosts'];
    const gate = [...staticChecks.map((check) => `check ${check}`), ...gateFiles().map((file) => `test test/${file}`)];
    const lines = plans.flat().filter((line) => !preparations.includes(line));
    expect(lines.sort()).toEqual(gate.sort());
    for (const own of plans) expect(own).toContain('check setup');
  });

  it.each([
    ['unit/new.test.ts', 'code'],
    ['extension/core/new_test.c', 'code'],
    ['extension/core-dumps.test.ts', 'extension'],
    ['cluster/journey/new.test.ts', 'journey'],
    ['faults/new/new.test.ts', 'faults'],
    ['hosts/new.test.ts', 'clusters'],
    ['new-level/new.test.ts', 'clusters'],
  ] as const)('give a new file %s to the job %s alone', (file, job) => {
    const work = { checks: [], tests: [file] };
    expect(jobsFor(work)).toEqual([job]);
    expect(shareOf(job, work)).toEqual(work);
  });

  it('run no test of a suite, even if it has changed', () => {
    const chosen = { checks: [], tests: ['cluster/lifecycle.test.ts', 'cluster/tls.test.ts'] };
    expect(withinGate(chosen).tests).toEqual(['cluster/lifecycle.test.ts']);
  });
});

describe('the workflow', () => {
  const workflow = parse(readFileSync(join(root, '.github/workflows/checks.yml'), 'utf8')) as {
    readonly on: unknown;
    readonly env: unknown;
    readonly jobs: Readonly<Record<'list' | 'job' | 'checks', WorkflowJob>>;
  };

  /** Runs a job's last step as GitHub does, where .ci/run prints its arguments and sudo only runs its command. */
  function runStep({ steps }: WorkflowJob, expressions: Readonly<Record<string, string>>, base = '') {
    const { run = 'false', env = {} } = steps.at(-1) ?? {};
    const output = join(directory, 'output');
    mkdirSync(join(directory, '.ci'), { recursive: true });
    writeFileSync(join(directory, '.ci', 'run'), '#!/bin/sh\nprintf "%s\\n" "$@"\n', { mode: 0o755 });
    writeFileSync(output, '');
    const variables = Object.entries(env).map(([name, value]) => [name, expressions[value.slice(4, -3)]] as const);
    const { status, stdout } = spawnSync('bash', ['--norc', '-ec', `sudo() { "$@"; }\n${run}`], {
      cwd: directory,
      env: { PATH: process.env['PATH'], GITHUB_OUTPUT: output, BASE: base, ...Object.fromEntries(variables) },
      encoding: 'utf8',
    });
    return { status, stdout, output: readFileSync(output, 'utf8') };
  }

  it('runs the listed jobs: for the change of a pull request, and whole for a push to main', () => {
    const { list, job } = workflow.jobs;
    expect(workflow.on).toEqual({ pull_request: null, push: { branches: ['main'] } });
    expect(workflow.env).toEqual({ BASE: '${{ github.event.pull_request.base.sha }}' });
    expect(runStep(list, {}).output).toBe('jobs=["--list-jobs"]\n');
    expect(runStep(list, {}, 'abc').output).toBe('jobs=["--list-jobs","--changed","abc"]\n');
    expect(job.strategy).toMatchObject({ matrix: { job: '${{ fromJSON(needs.list.outputs.jobs) }}' } });
    expect(runStep(job, { 'matrix.job': 'faults' }).stdout).toBe('--job\nfaults\n');
    expect(runStep(job, { 'matrix.job': 'faults' }, 'abc').stdout).toBe('--job\nfaults\n--changed\nabc\n');
  });

  it('ends with the job "checks", which always runs, and passes only if all others have', () => {
    const { checks, ...others } = workflow.jobs;
    expect(checks).toMatchObject({ needs: Object.keys(others), if: 'always()' });
    const results = ['success', 'failure', 'cancelled', 'skipped'];
    const passing = results
      .flatMap((list) => results.map((job) => ({ 'needs.list.result': list, 'needs.job.result': job })))
      .filter((expressions) => runStep(checks, expressions).status === 0);
    expect(passing).toEqual([{ 'needs.list.result': 'success', 'needs.job.result': 'success' }]);
  });
});
