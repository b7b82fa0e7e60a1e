import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  configureLines,
  generateSecrets,
  readSecrets,
  removeSecrets,
  secretsPath,
  writeSecrets,
} from '../../../../scripts/state/secrets.js';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'pgraft-secrets-'));
});
afterEach(() => {
  rmSync(directory, { recursive: true });
});

describe('generateSecrets', () => {
  it('makes 32 random bytes of each, never the same twice', () => {
    const one = generateSecrets();
    const other = generateSecrets();
    const values = [one, other].flatMap((secrets) => [
      secrets.superuser_password,
      secrets.replication_password,
      secrets.application_password,
      secrets.formation_token,
    ]);
    for (const value of values) expect(Buffer.from(value, 'base64url')).toHaveLength(32);
    expect(one.raft_key).toMatch(/^[0-9a-f]{64}$/);
    expect(new Set([...values, one.raft_key, other.raft_key]).size).toBe(10);
    expect(one.formed).toBe(false);
  });
});

describe('the secrets file', () => {
  it('is read back unchanged, is owner-only, and leaves no temporary file', () => {
    const path = join(directory, 'cluster', 'secrets.json');
    const secrets = { ...generateSecrets(), formed: true, members: [1, 2, 3] };
    writeSecrets(path, secrets);
    writeSecrets(path, secrets);
    expect(readSecrets(path)).toEqual(secrets);
    expect(statSync(path).mode & 0o777).toBe(0o600);
    expect(statSync(join(directory, 'cluster')).mode & 0o777).toBe(0o700);
    expect(readdirSync(join(directory, 'cluster'))).toEqual(['secrets.json']);
  });

  it('has a killed writer’s temporary file removed by the next write or removal', () => {
    const path = secretsPath('pgraft', directory);
    const killed = spawnSync('true').pid;
    const aside = (pid: number) => `${path}.${pid}.new`;
    const left = () => readdirSync(directory).sort();
    for (const write of [
      () => {
        writeSecrets(path, generateSecrets());
      },
      () => {
        removeSecrets(path);
      },
    ]) {
      writeFileSync(aside(killed), 'a secret');
      writeFileSync(aside(process.ppid), 'of one that lives');
      write();
      expect(left()).not.toContain(basename(aside(killed)));
      expect(left()).toContain(basename(aside(process.ppid)));
    }
    expect(left()).toEqual([basename(aside(process.ppid))]);
  });

  it('is undefined where there is none', () => {
    expect(readSecrets(secretsPath('pgraft', directory))).toBeUndefined();
  });

  it.each([
    ['text that is no JSON', (text: string) => text.slice(0, 40), 'not readable JSON'],
    ['a missing field', (text: string) => text.replace('raft_key', 'raft'), 'missing or malformed'],
  ])('refuses %s without quoting it', (_, damage, cause) => {
    const path = secretsPath('pgraft', directory);
    const secrets = generateSecrets();
    writeFileSync(path, damage(JSON.stringify(secrets)));
    expect(() => readSecrets(path)).toThrow(cause);
    try {
      readSecrets(path);
    } catch (error) {
      expect(String(error)).not.toContain(secrets.superuser_password.slice(0, 8));
    }
  });
});

describe('configureLines', () => {
  const secrets = generateSecrets();
  const initialCluster = 'primary=pgraft-primary:7001';

  it('has one key=value line for each value that a node needs', () => {
    expect(configureLines(secrets, { initialCluster, form: true }).split('\n')).toEqual([
      'initial_cluster=primary=pgraft-primary:7001',
      `raft_key=${secrets.raft_key}`,
      `superuser_password=${secrets.superuser_password}`,
      `replication_password=${secrets.replication_password}`,
      `application_password=${secrets.application_password}`,
      `formation_token=${secrets.formation_token}`,
      '',
    ]);
  });

  it('gives the token only to a server that shall form the group', () => {
    expect(configureLines(secrets, { initialCluster, form: false })).not.toContain('formation_token');
  });
});
