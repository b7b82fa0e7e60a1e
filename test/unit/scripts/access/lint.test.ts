import { join } from 'node:path';
import { ESLint } from 'eslint';
import tseslint from 'typescript-eslint';
import { describe, expect, it } from 'vitest';

const eslint = new ESLint({
  cwd: join(import.meta.dirname, '../../../..'),
  overrideConfig: [tseslint.configs.disableTypeChecked],
  ruleFilter: ({ ruleId }) => ruleId === 'access/layer' || ruleId.startsWith('folders/'),
});

/** The rule of each finding; null stands for a syntax error. */
async function findings(filePath: string, code: string) {
  const [result] = await eslint.lintText(code, { filePath });
  return result?.messages.map(({ ruleId }) => ruleId);
}

const operation = 'scripts/operations/tls/example.ts';
const startsTerraform = 'scripts/lib/interruption.ts';

describe('the lint rule of the access layer', () => {
  it.each([
    [operation, "import pg from 'pg';"],
    [operation, "import { Socket } from 'node:net';"],
    [operation, "import * as net from 'net';"],
    [operation, "import { get } from 'node:http';"],
    [operation, "await import('node:tls');"],
    [operation, "await fetch('http://127.0.0.1/primary');"],
    [operation, 'await $`docker ps`;'],
    [operation, 'await $({ timeout: 1 })`docker ${args}`;'],
    [operation, 'await quick`trap "" INT; docker ps`;'],
    ['constructs/example.ts', "import { execFileSync } from 'node:child_process';"],
    [startsTerraform, "spawn('docker', ['ps']);"],
    ['scripts/access/example.ts', "import { spawn } from 'node:child_process';"],
    ['scripts/access/example.ts', "import { connect } from 'node:net';"],
  ])('forbids in %s: %s', async (file, code) => {
    expect(await findings(file, code)).toEqual(['access/layer']);
  });

  it.each([
    [operation, "import type { ChildProcess } from 'node:child_process';"],
    [operation, "import { createServer, isIP, type Socket } from 'node:net';"],
    [operation, 'await $`${terraform} plan`; throw new Error(`see docker logs ${container}`);'],
    [startsTerraform, "import { spawn } from 'node:child_process'; spawn(program, args);"],
    ['scripts/access/example.ts', "import pg from 'pg';"],
    ['scripts/access/transport.ts', "import { spawn } from 'node:child_process'; spawn('docker', args);"],
  ])('allows in %s: %s', async (file, code) => {
    expect(await findings(file, code)).toEqual([]);
  });
});

describe('the lint rule of the order of the folders', () => {
  it.each([
    ['scripts/lib/example.ts', "import { openDocker } from '../access/docker.js';"],
    ['scripts/access/example.ts', "import type { Health } from '../status/health.js';"],
    ['scripts/plan/example.ts', "export { steps } from '../operations/reconcile/steps.js';"],
    ['scripts/operations/tls/example.ts', "await import('../../commands/start.js');"],
    ['scripts/migrations/example.ts', "import { steps } from '../operations/reconcile/steps.js';"],
    ['scripts/new/example.ts', 'export {};'],
  ])('forbids in %s: %s', async (file, code) => {
    expect(await findings(file, code)).toEqual(['folders/order']);
  });

  it.each([
    ['shared/example.ts', "import { applyTls } from '../tls/apply.js';"],
    ['sites/example.ts', "import type { ReconcileOptions } from '../reconcile/reconcile.js';"],
    ['backups/database/example.ts', "await import('../../deploy/start.js');"],
    ['new/example.ts', 'export {};'],
    ['example.ts', 'export {};'],
  ])('forbids in scripts/operations/%s: %s', async (file, code) => {
    expect(await findings(`scripts/operations/${file}`, code)).toEqual(['folders/floors']);
  });

  it('allows the migrations in a lower folder', async () => {
    expect(await findings('scripts/access/example.ts', "import '../migrations/wordings.js';")).toEqual([]);
  });

  it('allows a lower folder, the own one, and what is outside scripts/', async () => {
    const code = "import '../../access/docker.js'; import '../shared/version.js'; import '../../../cluster/hosts.js';";
    expect(await findings('scripts/operations/tls/example.ts', code)).toEqual([]);
  });
});
