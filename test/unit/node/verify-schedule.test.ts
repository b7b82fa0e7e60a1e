import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell } from './node-shell.js';

const interrupted = 'the archive could not be verified: what was read could not be recorded';

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
});
afterEach(() => {
  node.dispose();
});

/** @returns the failure that the status shows after one poll, in which `due_verify` runs the given statement */
function poll(failure: string, dueVerify: string): string {
  const script = `now=0 next_verify=0 verify_pause=0 verifier=''
    is_archiving() { true; }
    verify_on_schedule() { true; }
    due_verify() { ${dueVerify}; }
    printf '%s' "$1" >"$backup_failure_file"
    verify_if_due >&2
    [[ ! -e "$backup_failure_file" ]] || cat "$backup_failure_file"`;
  const { status, stdout, stderr } = node.call(script, [failure]);
  expect(status, stderr).toBe(0);
  return stdout;
}

describe('a primary that returns after a failover has interrupted its verification', () => {
  it('forgets the failure if another primary has finished the verification', () => {
    expect(poll(interrupted, 'echo')).toBe('');
  });

  it.each([
    ['is still due', 'echo t'],
    ['may be due, because PostgreSQL does not answer', 'false'],
  ])('keeps the failure if the verification %s', (_, dueVerify) => {
    expect(poll(interrupted, dueVerify)).toBe(interrupted);
  });

  it('keeps the failure of a backup', () => {
    expect(poll('the backup failed', 'echo')).toBe('the backup failed');
  });
});

/** @returns the failure that the status shows after a pass has failed, when `is_primary` runs the given statement */
function failedPass(isPrimary: string): string {
  const script = `verify_archive() { fail 'what was read could not be recorded'; }
    is_primary() { ${isPrimary}; }
    verify_on_schedule >&2
    [[ ! -e "$backup_failure_file" ]] || cat "$backup_failure_file"`;
  const { status, stdout, stderr } = node.call(script, []);
  expect(status, stderr).toBe(0);
  return stdout.trim();
}

describe('a scheduled verification that fails', () => {
  it('is a failure of the backups on a server that is still the primary', () => {
    expect(failedPass('true')).toBe(interrupted);
  });

  it('leaves no failure on a server that has lost its role meanwhile, and may be elected again at once', () => {
    expect(failedPass('false')).toBe('');
  });
});
