/** The output of a deploy at a terminal, with the real Terraform. Its resources are all `terraform_data`, so it needs no Docker. */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { lockInfoPath } from '../../../cluster/state-path.js';
import { eventually, wide } from '../../support/eventually.js';
import { run } from '../../support/shell.js';
import { ctrlC, openTerminal } from '../../support/terminal.js';

const repository = join(import.meta.dirname, '..', '..', '..');
const driver = ['--import', 'tsx', join(import.meta.dirname, 'driver.ts')];

const provisioned = (command: string) => ({ provisioner: [{ 'local-exec': { command } }] });

/** @param script what the hook of cluster shop runs @param more other blocks of the stack */
function newStack(script: string, more: object = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-quiet-'));
  onTestFinished(() => {
    rmSync(directory, { recursive: true, force: true });
  });
  const file = (name: string) => join(directory, name);
  const resources = {
    'shop-guard': { input: { hook: 'guard', prefix: 'shop' }, ...provisioned('sh hook.sh') },
    web: { input: 'nginx', depends_on: ['terraform_data.shop-guard'], ...provisioned('sh web.sh') },
  };
  writeFileSync(file('hook.sh'), script);
  writeFileSync(file('web.sh'), 'echo web is up');
  writeFileSync(
    file('main.tf.json'),
    JSON.stringify({ resource: { terraform_data: resources }, ...more }, undefined, 2),
  );
  return {
    directory,
    file,
    logs: () => readdirSync(file('.pgraft')).flatMap((name) => (name.endsWith('.log') ? file(`.pgraft/${name}`) : [])),
    deploy() {
      const command = ['node', ...driver, directory].join(' ');
      const terminal = openTerminal(command, { cwd: repository, columns: 200, rows: 50 });
      onTestFinished(() => {
        terminal.close();
      });
      const shown = () => stripVTControlCharacters(terminal.output()).replaceAll('\r', '');
      const awaitText = async (text: string) => terminal.until(text, (output) => output.includes(text), wide);
      return { terminal, shown, awaitText };
    },
  };
}

/** It ends when the test creates the file `go`, or removes the directory. */
const waiting =
  "echo '  waiting for the test'; while [ -e hook.sh ] && [ ! -e go ]; do sleep 0.1; done; echo '✓ done (1s)'";

describe('a deploy at a terminal', () => {
  it('shows the steps, the other resources, the warnings and the outputs, and logs the rest without secrets', async () => {
    const secrets = {
      ...{ superuser_password: 'made-in-this-deploy', replication_password: 'r-r-r', application_password: 'a-a-a' },
      ...{ raft_key: 'ab'.repeat(32), formation_token: 'f-f-f', formed: true, members: [] },
    };
    const stack = newStack(
      `mkdir -p .pgraft/shop; echo '${JSON.stringify(secrets)}' > .pgraft/shop/secrets.json
       echo '  sent made-in-this-deploy to postgres://app:in-a-url@db'
       echo '✓ the Raft group has a leader (1s)'; echo 'warning: the disk is small'; echo 'a note of a new kind'`,
      {
        output: { site: { value: '${terraform_data.web.output}' } },
        check: { size: { assert: [{ condition: '${terraform_data.web.output == ""}', error_message: 'Too large.' }] } },
      },
    );
    const { terminal, shown } = stack.deploy();
    expect(await terminal.end(wide), shown()).toBe(0);
    for (const text of [
      '# terraform_data.web will be created',
      '✓ the Raft group has a leader (1s)\n',
      'warning: the disk is small\n',
      'a note of a new kind\n',
      'terraform_data.web (local-exec): web is up',
      'Warning: Check block assertion failed',
      'site = "nginx"',
    ])
      expect(shown()).toContain(text);
    expect(shown()).not.toContain('shop-guard');

    const [log = ''] = stack.logs();
    expect(shown()).toContain(`is in ${relative(repository, log)}.`);
    expect(statSync(log).mode & 0o777).toBe(0o600);
    const logged = readFileSync(log, 'utf8');
    expect(logged).toMatch(/shop-guard will be created[^]*shop-guard: Creating[^]*Apply complete/);
    expect(logged).toContain('sent (hidden) to postgres://app:(hidden)@db');
  });

  it("shows the hidden lines when it fails, and ends with the hook's error", async () => {
    const stack = newStack(`printf 'port 5432 is taken\\0' >> "$PGRAFT_HOOK_ERRORS"; exit 1`);
    const { terminal, shown } = stack.deploy();
    expect(await terminal.end(wide), shown()).toBe(1);
    expect(shown()).toMatch(/were hidden:\nterraform_data.shop-guard: Creating[^]*Error: local-exec provisioner error/);
    expect(shown()).toMatch(/error: port 5432 is taken\n\S+ apply of stack platform failed; see the error above\n$/);
  });

  it('names a missing variable instead of waiting for it', async () => {
    const { terminal, shown } = newStack('true', { variable: { region: {} } }).deploy();
    expect(await terminal.end(wide), shown()).toBe(1);
    expect(shown()).toMatch(/No value for required variable.*"region"/);
  });

  it('stops Terraform gracefully at Ctrl-C', async () => {
    const stack = newStack(waiting);
    const { terminal, shown, awaitText } = stack.deploy();
    await awaitText('waiting for the test');
    terminal.type(ctrlC);
    expect(await terminal.end(wide), shown()).toBe(130);
    expect(shown()).toMatch(/Interrupted\. Terraform finishes[^]*error: interrupted: what was made so far stays/);
    expect(shown()).not.toContain('were hidden');
    expect(readFileSync(stack.file('terraform.tfstate'), 'utf8')).toContain('shop-guard');
    expect(existsSync(lockInfoPath(stack.file('terraform.tfstate')))).toBe(false);
  });

  it('lets Terraform finish and save its state when the command is killed', async () => {
    const stack = newStack(waiting);
    const { terminal, shown, awaitText } = stack.deploy();
    await awaitText('waiting for the test');
    process.kill(Number(/process (\d+) applies/.exec(shown())?.[1]), 'SIGKILL');
    await terminal.end(wide);
    writeFileSync(stack.file('go'), '');
    const state = stack.file('terraform.tfstate');
    await eventually(
      'the state to be unlocked',
      () => existsSync(lockInfoPath(state)),
      (isLocked) => !isLocked,
      wide,
    );
    expect(readFileSync(state, 'utf8')).toContain('nginx');
  });

  it('stops Terraform gracefully, and logs that, when the terminal is closed', async () => {
    const stack = newStack(waiting);
    const { terminal, awaitText } = stack.deploy();
    await awaitText('waiting for the test');
    terminal.close();
    const [log = ''] = stack.logs();
    await eventually(
      'the last error',
      () => readFileSync(log, 'utf8'),
      (text) => text.includes('Error: '),
      wide,
    );
    expect(readFileSync(log, 'utf8')).toContain('Interrupt received');
    expect(readFileSync(stack.file('terraform.tfstate'), 'utf8')).toContain('shop-guard');
  });
});

it("a deploy without a terminal prints all of Terraform's output, and writes no log", async () => {
  const stack = newStack("echo '✓ done (1s)'");
  const { status, stdout } = await run('node', [...driver, stack.directory], { cwd: repository });
  expect(status).toBe(0);
  expect(stdout).toMatch(/shop-guard will be created[^]*terraform_data.shop-guard \(local-exec\): ✓ done/);
  expect(existsSync(stack.file('.pgraft'))).toBe(false);
});
