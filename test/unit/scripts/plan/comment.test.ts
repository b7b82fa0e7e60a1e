/** The scripts of the workflows: one comment per pull request whatever became of the plan, and no deploy of an old commit. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compileFunction } from 'node:vm';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { stepsOf, type StackName } from '../../../support/ci-jobs.js';
import { branchAtHead } from '../../../support/gitlab-branch.js';

interface Comment {
  readonly id: number;
  readonly user: { readonly type: string };
  body: string;
}

type Script = (require: unknown, context: unknown, github: unknown) => Promise<void>;

const read = (path: string) => readFileSync(join(import.meta.dirname, '../../../..', path), 'utf8');
const mine = '<!-- pgraft-workflow: Plan -->';

/** The text below `script: |`. */
function commentScript(workflow: string): Script {
  const [, text] = /^( *)script: \|\n((?:\1 .*\n?|\n)+)/m.exec(workflow)?.slice(1) ?? [];
  if (text === undefined) throw new Error('the workflow has no script');
  // as github-script runs it
  return compileFunction(`return (async () => {${text}})()`, ['require', 'context', 'github']) as unknown as Script;
}

describe('the comment of the example for GitHub', () => {
  const path = 'examples/deploy-from-ci/github.yml';
  const comments: Comment[] = [];
  beforeEach(() => {
    comments.length = 0;
  });

  async function comment(plan: string | undefined, workflow = 'Plan'): Promise<void> {
    const files = { existsSync: () => plan !== undefined, readFileSync: () => plan };
    const context = {
      repo: { owner: 'o', repo: 'r' },
      issue: { number: 7 },
      workflow,
      serverUrl: 'https://git.example',
      runId: 9,
    };
    const listComments = () => undefined;
    const issues = {
      listComments,
      createComment: ({ body }: { body: string }) => {
        comments.push({ id: comments.length, user: { type: 'Bot' }, body });
      },
      updateComment: ({ comment_id, body }: { comment_id: number; body: string }) => {
        const found = comments.find(({ id }) => id === comment_id);
        if (found !== undefined) found.body = body;
      },
    };
    await commentScript(read(path))(() => files, context, { rest: { issues }, paginate: () => comments });
  }

  const bodies = () => comments.map(({ body }) => body);

  it('makes one comment, and keeps it up to date, also when the plan has another cluster', async () => {
    comments.push({ id: 0, user: { type: 'User' }, body: `${mine} what somebody quotes` });
    await comment('<!-- pgraft-plan: shop -->');
    await comment('<!-- pgraft-plan: audit -->');
    expect(bodies()).toEqual([`${mine} what somebody quotes`, `${mine}\n<!-- pgraft-plan: audit -->`]);
  });

  it('leaves the comments of other workflows alone', async () => {
    await comment('first');
    comments.push({ id: 1, user: { type: 'Bot' }, body: 'coverage' });
    await comment('other', 'Audit');
    await comment('second');
    expect(bodies()).toEqual([`${mine}\nsecond`, 'coverage', '<!-- pgraft-workflow: Audit -->\nother']);
  });

  it('posts an error when there is no plan, also in place of an earlier verdict', async () => {
    const error = `${mine}\n**Error**: there is no plan for the newest commit; see [the log](https://git.example/o/r/actions/runs/9).`;
    await comment(undefined);
    expect(bodies()).toEqual([error]);
    await comment('Safe');
    await comment(undefined);
    expect(bodies()).toEqual([error]);
  });
});

describe.each(['github', 'gitlab'] as const)('the example for %s', (service) => {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-ci-'));
  afterAll(() => {
    rmSync(directory, { recursive: true });
  });
  const secrets = {
    open: { STATE_READ_PASSWORD: 'read' },
    staging: { SSH_KEY: 'key of staging', SSH_KNOWN_HOSTS: 'hosts' },
    production: { SSH_KEY: 'key of production', SSH_KNOWN_HOSTS: 'hosts' },
  };
  const programs = join(directory, 'origin', 'node_modules', '.bin');
  mkdirSync(programs, { recursive: true });
  writeFileSync(join(programs, 'pgraft-cluster'), '#!/bin/sh\necho "process $$: $*"\n', { mode: 0o755 });

  /** @returns the arguments of the deploy, if there is one in the step's own process, which gets the signals */
  function deploy(
    variables: Readonly<Record<string, string>>,
    allowDangerous = false,
    stack: StackName = 'production',
  ) {
    const steps = stepsOf(service, stack, { ...secrets, allowDangerous });
    const usual = { PATH: process.env['PATH'], HOME: directory, ...branchAtHead(directory), ...variables };
    const ended = steps.map(({ script, env }) =>
      // with a trap, bash does not replace itself by its last command unasked
      spawnSync('bash', ['-ec', `trap : EXIT\n${script}`], {
        cwd: join(directory, 'origin'),
        env: { ...usual, ...env },
        encoding: 'utf8',
      }),
    );
    const deploys = ended
      .map(({ pid, stdout }) => new RegExp(`^process ${pid}: (.*)`, 'm').exec(stdout)?.[1])
      .find(Boolean);
    return { succeeds: ended.every(({ status }) => status === 0), deploys };
  }

  it('deploys the head of the branch, and skips an older commit', () => {
    expect(deploy({})).toEqual({ succeeds: true, deploys: 'deploy --stack production' });
    const old = '0'.repeat(40);
    expect(deploy({ CI_COMMIT_SHA: old, GITHUB_SHA: old }, true)).toEqual({ succeeds: true, deploys: undefined });
  });

  it.each(['staging', 'production'] as const)(
    'deploys %s with its own key, and a Dangerous plan when asked',
    (stack) => {
      expect(deploy({}, false, stack)).toEqual({ succeeds: true, deploys: `deploy --stack ${stack}` });
      expect(readFileSync(join(directory, '.ssh', 'deploy_key'), 'utf8')).toBe(`key of ${stack}\n`);
      expect(deploy({}, true, stack)).toEqual({ succeeds: true, deploys: `deploy --stack ${stack} --allow-dangerous` });
    },
  );

  it('fails when it cannot tell the head', () => {
    const nowhere = join(directory, 'nowhere');
    expect(deploy({ CI_REPOSITORY_URL: nowhere, GIT_DIR: nowhere })).toEqual({ succeeds: false, deploys: undefined });
  });

  it('runs both weekly checks on production, with its key', () => {
    rmSync(join(directory, '.ssh'), { recursive: true, force: true });
    const printed = stepsOf(service, 'weekly', secrets).map(({ script, env }) => {
      const options = { cwd: join(directory, 'origin'), env: { PATH: process.env['PATH'], HOME: directory, ...env } };
      const { pid, stdout } = spawnSync('bash', ['-ec', `trap : EXIT\n${script}`], { ...options, encoding: 'utf8' });
      return stdout.replace(`process ${pid}`, env['PGRAFT_PREFIX'] ?? '');
    });
    expect(printed.join('')).toBe('shop-production: verify\nshop-production: backup --rehearse\n');
    expect(readFileSync(join(directory, '.ssh', 'deploy_key'), 'utf8')).toBe('key of production\n');
  });

  it('gives a pull request no secret of production', () => {
    const values = stepsOf(service, 'plan', secrets).flatMap(({ env }) => Object.values(env));
    expect(new Set(values)).toEqual(new Set(['review', 'read']));
  });
});
