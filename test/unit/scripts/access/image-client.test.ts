import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { readFollowFacts } from '../../../../scripts/access/follow-facts.js';
import { answerOf, failureCodes } from '../../../../scripts/access/image/client.js';
import { followWordings } from '../../../../scripts/migrations/wordings.js';
import { outcomeOf } from '../../../../scripts/lib/shell.js';
import { NodeShell } from '../../node/node-shell.js';

const images = join(import.meta.dirname, '../../../../images');
const sources = ['server/node', 'pooler', 'exporter']
  .flatMap((folder) =>
    readdirSync(join(images, folder), { recursive: true, encoding: 'utf8' }).map((file) => join(images, folder, file)),
  )
  .filter((path) => /\.sh$|\/pgraft-\w+$/.test(path))
  .map((path) => readFileSync(path, 'utf8'))
  .join('\n');

const answerTo = (stderr: string) =>
  answerOf(outcomeOf({ exitCode: 1, signal: null, stdout: '', stderr, duration: 0 }, 'it', 1_000));

it.each([
  [/fail_as ([a-z-]+) /g, failureCodes],
  [/facts\[code\]='([a-z-]+)'/g, Object.keys(followWordings)],
])('the images give with %s the codes that the client knows, and no others', (pattern, known) => {
  expect(new Set([...sources.matchAll(pattern)].map(([, code]) => code))).toEqual(new Set(known));
});

it.each([
  ['unsupported', ['later'], ''],
  ['unsupported', ['secret', 'later'], ''],
  ['no-backups', ['secret', 'backup'], ''],
  ['other-app-password', ['configure'], 'application_password=other\n'],
  ['other-superuser-password', ['configure'], 'superuser_password=other\n'],
])('the server gives %s for %j, and its message is the last line', (code, words, input) => {
  const node = new NodeShell();
  onTestFinished(() => {
    node.dispose();
  });
  node.provision();
  const { stderr } = node.command(words, input);
  const [first, message = '', end] = stderr.split('\n');
  expect([first, end]).toEqual([`pgraft-code: ${code}`, '']);
  const said = message.slice('pgraft-node: '.length);
  const cause = code === 'unsupported' ? `it has an older image (${said.split(';')[0] ?? ''}); deploy first` : said;
  const expected = { code, problem: message, cause };
  expect(answerTo(stderr)).toMatchObject(expected);
  // as a released image says it
  expect(answerTo(message)).toMatchObject(expected);
});

it('takes a code over the words, also one of a later image', () => {
  expect(answerTo('pgraft-code: no-backups\npgraft-node: unknown command').code).toBe('no-backups');
  const later = answerTo('pgraft-code: later\npgraft-node: unknown command');
  expect(later).toMatchObject({ code: undefined, problem: 'pgraft-node: unknown command' });
});

it.each([
  ['follow_problem=WAL segment 01 is damaged', 'bad-segment'],
  ['follow_problem=the archive cannot be read', 'store-unread'],
  ['follow_problem=other words\nfollow_code=bad-segment', 'bad-segment'],
  ['follow_problem=its source has begun archive b', undefined],
])('reads the code of a follower from %j', (lines, code) => {
  const facts = readFollowFacts(`follow_source=a\nfollow_archive=a\nfollow_delay=0\n${lines}`);
  expect([facts?.source, facts?.code]).toEqual(['a', code]);
});

it('does not blame the image for a command that Docker does not know', () => {
  const { cause, problem } = answerTo('docker: unknown command: docker exec');
  expect(cause).toBe(problem);
});
