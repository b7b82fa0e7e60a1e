import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Docker } from '../../../../scripts/access/docker.js';
import { parseHeld } from '../../../../scripts/access/held-secrets.js';
import { volumeDirectory } from '../../../../scripts/access/image/paths.js';
import { askParts } from '../../../../scripts/access/observation.js';

const deadline = 15_000;

function dockerWith(exec: Docker['exec']): Docker {
  return { exec } as Docker;
}

/** Runs the commands here, beside a PostgreSQL that takes the grace of a survey to answer. */
function slowServer() {
  const directory = mkdtempSync(join(tmpdir(), 'volume-reading-'));
  onTestFinished(() => {
    rmSync(directory, { recursive: true });
  });
  const psql = `sleep 2; touch answered; echo '{"isStandby":false,"verifiers":{"app":"its"}}'`;
  writeFileSync(join(directory, 'psql'), `#!/bin/sh\n${psql}\n`, { mode: 0o755 });
  writeFileSync(join(directory, 'pgraft-node'), 'main() { :; }\n', { mode: 0o755 });
  const here = (text: string) => text.replaceAll(volumeDirectory, directory);
  const env = { PATH: [directory, process.env['PATH']].join(delimiter) };
  const docker = dockerWith(async (_, [program = '', ...args], { input = '' }) => {
    const { status, stdout, stderr } = spawnSync(program, args.map(here), {
      input: here(input),
      env,
      encoding: 'utf8',
    });
    return Promise.resolve({ ok: status === 0, stdout, problem: stderr });
  });
  return { docker, hasAnswered: () => existsSync(join(directory, 'answered')) };
}

describe('the reading of a volume', () => {
  it('waits for a slow PostgreSQL only if the verifiers are asked for', async () => {
    const { docker, hasAnswered } = slowServer();
    const parts = ['records', 'secrets'] as const;
    expect(await askParts(docker, 'it', parts, { deadline })).toMatchObject({ records: { ok: true } });
    expect(hasAnswered()).toBe(false);
    const { secrets } = await askParts(docker, 'it', parts, { deadline, verifiersWait: 5 });
    expect(parseHeld('it', secrets.ok ? secrets.stdout : '').verifiers).toEqual({ app: 'its' });
  }, 15_000);
});
