/** What differs between the workflows that `init` writes for different projects. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { completed, readFlags, type Flags, type Service } from '../../../scripts/init/values.js';
import { workflowOf } from '../../../scripts/init/workflow.js';
import { stepsOf, type JobName } from '../../support/ci-jobs.js';

const directory = mkdtempSync(join(tmpdir(), 'pgraft-workflow-'));
afterAll(() => {
  rmSync(directory, { recursive: true });
});

const store = { bucket: 'shop', endpoint: 's3.example.com', backend: 's3://shop-state' };
const secrets = {
  open: { STATE_READ_KEY: 'read key', STATE_READ_SECRET: 'read secret' },
  production: { STATE_WRITE_KEY: 'write key', STATE_WRITE_SECRET: 'write secret', MY_STAGING_HEARTBEAT_URL: 'url' },
  lock: { stack: 'production', id: '1' },
} as const;

function workflow(service: Service, flags: Flags = store) {
  const text = workflowOf(
    service,
    completed(readFlags({ name: 'my-staging', hosts: '10.0.0.1', firewall: 'own', ...flags })),
  );
  const path = join(directory, `${service}.yml`);
  writeFileSync(path, text);
  const steps = (job: JobName) => stepsOf(service, job, secrets, path);
  return { text, steps, envOf: (job: JobName) => steps(job).at(-1)?.env };
}

describe.each(['github', 'gitlab'] as const)('the workflow for %s', (service) => {
  it("gives a pull request the bucket's keys that read, and main those that write", () => {
    const { text, envOf } = workflow(service);
    expect(envOf('plan')).toMatchObject({ AWS_ACCESS_KEY_ID: 'read key', AWS_SECRET_ACCESS_KEY: 'read secret' });
    for (const job of ['production', 'unlock'] as const)
      expect(envOf(job)).toMatchObject({ AWS_ACCESS_KEY_ID: 'write key', AWS_SECRET_ACCESS_KEY: 'write secret' });
    expect(text).not.toMatch(/TF_HTTP|PASSWORD/);
  });

  it("has the cluster's own name in the heartbeat's secret and in the weekly job", () => {
    const { text, envOf } = workflow(service);
    expect(envOf('production')).toHaveProperty('MY_STAGING_HEARTBEAT_URL', 'url');
    expect(envOf('weekly')).toHaveProperty('PGRAFT_PREFIX', 'my-staging');
    expect(text).not.toMatch(/shop/i);
  });

  it('rehearses a restore only if there are backups', () => {
    const checks = (flags: Flags) => JSON.stringify(workflow(service, flags).steps('weekly'));
    expect(checks(store)).toMatch(/verify.*backup --rehearse/);
    expect(checks({ bucket: 'none', backend: 'https://state.example.com' })).toMatch(/verify(?!.*backup)/);
  });
});

it('a scheduled pipeline of GitLab has the weekly job alone', () => {
  const jobs = parse(workflow('gitlab').text) as Record<string, { rules?: { if: string }[] }>;
  const isForOthers = (rule: { if: string }) =>
    /\$CI_PIPELINE_SOURCE (!= "schedule"|== "merge_request_event")$/.test(rule.if);
  const scheduled = Object.entries(jobs).filter(([, { rules = [] }]) => !rules.every(isForOthers));
  expect(scheduled.map(([name]) => name)).toEqual(['weekly']);
});

it('the jobs of GitHub restore no cache, and have a Terraform that can lock a state in a bucket', () => {
  const { jobs } = parse(workflow('github').text) as {
    jobs: Record<string, { steps: { uses?: string; with?: Record<string, unknown> }[] }>;
  };
  const steps = Object.values(jobs).flatMap((job) => job.steps);
  const inputs = (action: string, input: string) => [
    ...new Set(steps.filter(({ uses }) => uses?.includes(action)).map((step) => step.with?.[input])),
  ];
  expect(inputs('setup-node', 'package-manager-cache')).toEqual([false]);
  expect(inputs('setup-terraform', 'terraform_version')).toEqual([expect.stringMatching(/^1\.[1-9]\d\./)]);
});
