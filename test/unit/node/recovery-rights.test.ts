import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';
import { archive, storeLines } from './played-store.js';

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
});
afterEach(() => {
  node.dispose();
});

/** What pgBackRest prints when the store has answered `request` with that status. */
const failure = (request: string, status = 403) =>
  `ERROR: [039]: HTTP request failed with ${status}:\n       *** Path/Query ***:\n       ${request}\n       *** Request Headers ***:`;

it.each([
  ['HEAD /shop/postgres', 'HeadObject on /shop/postgres'],
  ['GET /postgres/a%20b.json', 'GetObject on /postgres/a b.json'],
  ['GET /shop/?delimiter=%2F&list-type=2&prefix=postgres%2Fa', 'ListObjectsV2 on /shop with the prefix postgres/a'],
  ['GET /?delimiter=%2F&list-type=2', 'ListObjectsV2'],
  ['PUT /a', 'PutObject on /a'],
  ['POST /a?uploads=', 'CreateMultipartUpload on /a'],
  ['PUT /a?partNumber=1&uploadId=x', 'UploadPart on /a'],
  ['POST /a?uploadId=x', 'CompleteMultipartUpload on /a'],
  ['DELETE /a', 'DeleteObject on /a'],
  ['POST /shop/?delete=', 'DeleteObjects on /shop'],
])('a refusal of %s is named %s', (request, name) => {
  expect(node.call('store_problem "$1"', [failure(request)]).stdout).toContain(`the store refuses access (${name});`);
});

it.each([
  [60, 'differ by 60 minutes; correct the clock that is wrong'],
  [-60, 'differ by 60 minutes; correct the clock that is wrong'],
  [5, 'correct PGRAFT_S3_KEY'],
])("a refused HEAD from a store whose clock is %i minutes ahead gives '%s'", (minutes, advice) => {
  const date = new Date(Date.now() + minutes * 60_000).toUTCString();
  const output = `${failure('HEAD /shop/postgres')}\n       *** Response Headers ***:\n       date: ${date}`;
  expect(node.call('store_problem "$1"', [output]).stdout).toContain(advice);
});

describe("the primary's check of what a recovery asks", () => {
  const finding = 'var/run/postgresql/pgraft-node.recovery';
  const sealed = `${archive.name}.0a1b.age`;

  /** @param failing a pattern of bash for the arguments of pgBackRest @returns the finding */
  function check(failing = 'nothing', status = 403): string | undefined {
    node.program(
      'pgbackrest',
      `case "$*" in
        ${failing}) echo '${failure('GET /key', status)}' >&2; exit 39 ;;
        *repo-ls*) echo ${sealed} ;;
        *.missing) exit 1 ;;
      esac`,
    );
    expect(node.call('check_recovery_rights')).toMatchObject({ status: 0, stderr: '' });
    return node.has(finding) ? node.read(finding) : undefined;
  }

  beforeEach(() => {
    node.write(`${volume}/cluster/backup.d/store.conf`, storeLines());
  });

  it.each(['*repo-ls*', `*${sealed}`, '*.missing'])('finds a refusal of %s, until that is allowed', (failing) => {
    expect(check(failing)).toMatch(/^a recovery of this cluster .* would fail: the store refuses access \(GetObject/);
    expect(check()).toBeUndefined();
  });

  it('neither makes nor clears a finding while the store throttles', () => {
    expect(check('*', 429)).toBeUndefined();
    const found = check('*');
    expect(check('*', 429)).toBe(found);
  });

  it('forgets its finding once the backups go to a volume', () => {
    check('*');
    node.write(`${volume}/cluster/backup.d/store.conf`, 'repo1-path=/var/lib/pgbackrest/one\n');
    expect(check('*')).toBeUndefined();
  });
});
