import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openDeployLog } from '../../../../scripts/app/deploy-log.js';

describe("a deploy's log", () => {
  let directory: string;
  const open = (day: number) => openDeployLog(directory, () => ['hunter2'], new Date(Date.UTC(2027, 0, day)));

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'pgraft-log-'));
  });
  afterEach(() => {
    rmSync(directory, { recursive: true, force: true });
  });

  it('has no secret, and takes no resource for one', () => {
    open(1).add(['it is hunter2', 'api_key = "abc"', 'docker_volume.credentials: Creating... [token=abc]']);
    expect(readFileSync(join(directory, 'deploy-2027-01-01T00-00-00.000Z.log'), 'utf8')).toBe(
      'it is (hidden)\napi_key = (hidden)\ndocker_volume.credentials: Creating... [token=(hidden)\n',
    );
  });

  const [begin, end] = ['BEGIN', 'END'].map((word) => `-----${word} EC PRIVATE KEY-----`) as [string, string];
  const body = 'Ab1+/'.repeat(12);
  const hook = 'terraform_data.a (local-exec): ';

  it.each([
    [
      ['+ signing_key = "a b"', 'monkey = "c"'],
      ['+ signing_key = (hidden)', 'monkey = "c"'],
    ],
    [
      ['~ signing_key = "old" -> "new"', '~ password = "old" -> "new"'],
      ['~ signing_key = (hidden)', '~ password = (hidden)'],
    ],
    [
      ['+ signing_key = <<-EOT', '    a b', '  EOT', 'next'],
      ['+ signing_key = (hidden)', '(hidden)', '  EOT', 'next'],
    ],
    [
      [`pem = "${begin}\\n${body}\\n${end}"`, 'next'],
      ['pem = "(hidden)"', 'next'],
    ],
    [
      [`  ${begin}`, `  - ${body}`, '  + Ab==', `  ${end}`, 'next'],
      ['  (hidden)', '  - (hidden)', '  + (hidden)', `  ${end}`, 'next'],
    ],
    [[hook + begin, hook + body, `${hook}Ab==`], Array<string>(3).fill(`${hook}(hidden)`)],
    [
      [`no ${begin}`, 'Error: it has failed'],
      ['no (hidden)', 'Error: it has failed'],
    ],
  ])('has no key, and keeps the lines around it: %#', (lines, kept) => {
    const log = open(1);
    for (const line of lines) log.add([line]);
    expect(readFileSync(join(directory, 'deploy-2027-01-01T00-00-00.000Z.log'), 'utf8')).toBe(`${kept.join('\n')}\n`);
  });

  it('is one of the newest ten, beside the other files', () => {
    writeFileSync(join(directory, 'deploy-0.log'), '');
    for (let day = 1; day <= 12; day += 1) open(day);
    const [other, oldest, ...rest] = readdirSync(directory).sort();
    expect([other, oldest, rest.length]).toEqual(['deploy-0.log', 'deploy-2027-01-03T00-00-00.000Z.log', 9]);
  });

  it('says so instead of failing when it cannot be written', () => {
    const log = open(1);
    rmSync(directory, { recursive: true });
    log.add(['a line']);
    expect(log.whereabouts()).toMatch(/^Only a part of Terraform's output is in .*ENOENT/);
  });
});
