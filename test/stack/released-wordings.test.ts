/** The table of wordings against the releases themselves, which takes the history of git. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { followWordings, reasonWordings, releasedWordings } from '../../scripts/migrations/wordings.js';
import { compiledWordings } from '../../scripts/access/image/compiled-wordings.js';

const releases = ['19e392f', '1c339b6', '7b03924', 'f393f428'] as const;

/** The quoted texts of a release's scripts, with the variables of the table's messages filled in. */
function textsOf(release: string): string[] {
  const scripts = ['image/node', 'pooler/pgraft-pooler', 'images/server/node', 'images/pooler/pgraft-pooler'];
  const args = ['grep', '-hE', '^ *[^ #]', release, '--', ...scripts];
  const source = execFileSync('git', args, { cwd: join(import.meta.dirname, '../..'), encoding: 'utf8' });
  return [...source.matchAll(/(?=(?:"([^"\n]+)"|'([^'\n]+)'))/g)]
    .map(([, double, single]) => (double ?? single ?? '').replace('$expected', '0'))
    .flatMap((text) => ['application_password', 'superuser_password'].map((key) => text.replace('$key', key)));
}

/** The first release with that failure. @default - the first of all */
const since: Readonly<Record<string, (typeof releases)[number]>> = {
  'no-backups': '1c339b6',
  'backup-running': '1c339b6',
  replaying: '1c339b6',
  'tls-damaged': '7b03924',
  'not-configured': '7b03924',
  'transaction-open': '7b03924',
  'bad-segment': 'f393f428',
  'store-unread': 'f393f428',
};

const wordings = [
  ...Object.entries({ ...releasedWordings, ...followWordings }),
  ...reasonWordings.map(({ reason, says }) => [reason, says] as const),
];

describe.each(releases)('the images of release %s', (release) => {
  it('have each wording of the failures that they know', () => {
    const texts = textsOf(release);
    const due = wordings.filter(([code]) => releases.indexOf(since[code] ?? releases[0]) <= releases.indexOf(release));
    const lacking = due.flatMap(([, says]) =>
      // each alternative by itself, but for those within brackets
      says.source.split(/\|(?![^(]*\))/).filter((one) => !texts.some((text) => new RegExp(one).test(text))),
    );
    expect(lacking).toEqual([]);
  });
});

describe.each([
  ['release f393f428', ['f393f428']],
  ['release 22943620', ['22943620']],
  ['release 242d6835', ['242d6835']],
  ['today', []],
])('the programs in C of %s', (_, revision) => {
  it.each([
    // the fields of an error for the client end with %c
    ['outside-allow-from', 'images/pooler/relay/admission.c', /%cM(.+?)%c/],
    ['awaits-reports', 'images/server/pgraft/server/role_steps.h', /#define PGRAFT_REPORTS_MESSAGE\s+"(.+)"/],
    ['not-loaded', 'images/server/pgraft/server/shared.c', /errmsg\("(pgraft is not.+?)"/],
  ] as const)('have the wording of %s', (code, file, message) => {
    const args = ['grep', '-h', '', ...revision, '--', file];
    const source = execFileSync('git', args, { cwd: join(import.meta.dirname, '../..'), encoding: 'utf8' });
    expect(message.exec(source)?.[1]).toMatch(compiledWordings[code]);
  });
});
