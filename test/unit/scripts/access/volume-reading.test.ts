import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { DockerOutcome } from '../../../../scripts/access/docker-errors.js';
import type { Docker } from '../../../../scripts/access/docker.js';
import { parseHeld } from '../../../../scripts/access/held-secrets.js';
import { volumeDirectory } from '../../../../scripts/access/image/paths.js';
import { readPart } from '../../../../scripts/access/image/volume-reading.js';
import { withOneReading } from '../../../../scripts/lib/one-reading.js';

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

describe('the reading of a volume in a pass', () => {
  it('waits for a slow PostgreSQL only to get the verifiers', async () => {
    const { docker, hasAnswered } = slowServer();
    await withOneReading(async () => {
      expect(await readPart(docker, 'it', 'records', { deadline })).toMatchObject({ ok: true });
      expect(hasAnswered()).toBe(false);
      const { stdout } = await readPart(docker, 'it', 'secrets', { deadline, withVerifiers: true });
      expect(parseHeld('it', stdout).verifiers).toEqual({ app: 'its' });
    });
  }, 15_000);

  it('of a server that hangs is given up on request, although another caller began it', async () => {
    const commands: ((outcome: DockerOutcome) => void)[] = [];
    const docker = dockerWith(async () => new Promise((resolve) => commands.push(resolve)));
    const rest = new AbortController();
    await withOneReading(async () => {
      const patient = readPart(docker, 'it', 'version', { deadline });
      const hasty = readPart(docker, 'it', 'records', { deadline, end: rest.signal });
      rest.abort();
      expect(await Promise.race([hasty, new Promise(setImmediate)])).toMatchObject({ ok: false });
      commands[0]?.({ ok: false, stdout: '', problem: 'late', failure: 'unanswered' });
      await patient;
      await new Promise(setImmediate);
      expect(commands).toHaveLength(1);
    });
  });
});
