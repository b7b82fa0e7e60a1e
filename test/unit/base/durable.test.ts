import { mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { withOperation } from '../../../scripts/lib/operation.js';
import { removePrivateFile, writePrivateFile } from '../../../scripts/lib/paths.js';
import { updateEnvFile } from '../../../base/env-file.mjs';
import { traceSyncs } from '../../support/trace-syncs.js';

describe('what a power cut must not undo', () => {
  let root: string;
  beforeEach(() => {
    root = realpathSync(mkdtempSync(join(tmpdir(), 'pgraft-durable-')));
  });
  afterEach(() => {
    rmSync(root, { recursive: true });
  });

  it('.env is synced before it replaces the old one, and its directory afterwards', () => {
    writeFileSync(join(root, '.env'), 'PASSWORD=x\n');
    const calls = traceSyncs(root, () => {
      updateEnvFile(root, { A: '1' });
    });
    expect(calls).toEqual(['sync .env.PID.new', 'rename to .env', 'sync .']);
  });

  it('a private file is synced with each directory that is made for it', () => {
    const calls = traceSyncs(root, () => {
      writePrivateFile(join(root, 'a/b/secrets'), 'x');
    });
    expect(calls).toEqual(['sync a', 'sync .', 'sync a/b/secrets.PID.new', 'rename to a/b/secrets', 'sync a/b']);
  });

  it("the cluster's directory is synced also when a lock is the first to need it", async () => {
    let done: Promise<void> | undefined;
    const calls = traceSyncs(root, () => {
      done = withOperation('pgraft', 'npm start', () => Promise.resolve(), join(root, 'a/b'));
    });
    await done;
    expect(calls).toEqual(['sync a', 'sync .']);
  });

  it('the removal of a private file is synced', () => {
    writeFileSync(join(root, 'secrets'), 'x');
    const calls = traceSyncs(root, () => {
      removePrivateFile(join(root, 'secrets'));
      removePrivateFile(join(root, 'missing/secrets'));
    });
    expect(calls).toEqual(['sync .']);
  });

  it('a file that cannot be replaced leaves no temporary one', () => {
    mkdirSync(join(root, 'secrets'));
    expect(() => {
      writePrivateFile(join(root, 'secrets'), 'x');
    }).toThrow('EISDIR');
    expect(readdirSync(root)).toEqual(['secrets']);
  });
});
