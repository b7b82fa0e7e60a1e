import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';

const measured = 'var/run/postgresql/takeover';
const ownStore = 'repo1-type=s3\nrepo1-path=/west-trial\nrepo1-s3-endpoint=store\nrepo1-s3-uri-style=path';

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
  node.wholeNode();
  node.write(`${volume}/cluster/follow/source`, 'first east 0\n');
  node.write(`${volume}/cluster/follow/store/store.conf`, 'repo1-s3-key=of-east\nrepo1-s3-key-secret=secret\n');
  node.write('var/run/postgresql/pgraft-node.phase', 'running\n');
  node.program('openssl', 'exit 0');
  node.program('pgbackrest', '[[ "$*" != *--filter=* ]] || echo "${*##*--filter=}"');
  answer('');
});
afterEach(() => {
  node.dispose();
});

/** @param cases of bash, for the arguments of psql */
function answer(cases: string): void {
  node.program('psql', `case "$*" in ${cases} *datcollate*) echo C ;; *datallowconn*) printf 'app\\0' ;; esac`);
}

function measure(input = ownStore): string[] {
  expect(node.command(['takeover', 'measure'], input).status).toBe(0);
  return [...node.read(`${measured}/metrics`).matchAll(/what="(\w+)"\} (\d)/g)].map(([, what, is]) => `${what} ${is}`);
}

describe("a standby cluster's server", () => {
  it("tries its own store with the present keys of the source's archive", () => {
    expect(measure()).toEqual(['libraries 0', 'limits 0', 'logins 0', 'backups 0']);
    expect(node.read(`${measured}/store/store.conf`)).toContain('repo1-s3-key=of-east');
    expect(node.command(['takeover', 'status']).stdout).toBe('backups=yes\n');
  });

  it('tells each lack in its metrics, and in its status', () => {
    answer("*probin*) echo vector ;; *pg_authid*) printf 'billing\\nshop\\n' ;;");
    node.program('pg_controldata', 'echo "max_connections setting: 300"');
    node.program('pgbackrest', 'echo "request failed with 403"; exit 1');
    expect(measure()).toEqual(['libraries 1', 'limits 1', 'logins 1', 'backups 1']);
    expect(node.command(['takeover', 'status']).stdout).toMatch(
      /^limit=max_connections = 300\nlogin=billing\nlogin=shop\nbackups=.*the store refuses access.*\n$/,
    );
  });

  it('has no metric for what it does not know', () => {
    answer('*probin* | *pg_authid*) exit 2 ;;');
    expect(measure('none')).toEqual(['limits 0']);
    expect(node.command(['takeover', 'status']).status).toBe(1);
  });

  it('repeats a failed trial in the next round of its upkeep, and a successful one later', () => {
    const round = () => {
      node.call('watch_takeover; wait');
      return node.read(`${measured}/backups`);
    };
    measure();
    node.write(`${measured}/backups`, 'it was away\n');
    expect(round()).toBe('yes\n');
    node.program('pgbackrest', 'exit 1');
    expect(round()).toBe('yes\n');
    node.call('touch --date "6 minutes ago" "$takeover_dir/metrics"');
    expect(round()).toContain('cannot be used');
  });
});
