import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { openTranscript, type Transcript } from '../../../../scripts/lib/transcript.js';

describe('a transcript', () => {
  let directory: string;
  const path = () => join(directory, 'cdktf.log');

  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), 'pgraft-transcript-'));
  });
  afterAll(() => {
    rmSync(directory, { recursive: true });
  });

  function transcriptOf(...lines: string[]): Transcript {
    const transcript = openTranscript(path());
    for (const line of lines) transcript.add(line);
    return transcript;
  }

  it('is a file with the lines of the last run in plain text', () => {
    writeFileSync(path(), 'an earlier run\n');
    transcriptOf('\x1b[31mone\x1b[0m  ', 'two');
    expect(readFileSync(path(), 'utf8')).toBe('one\ntwo\n');
  });

  it('keeps the excerpt, and tells why, if the file cannot be written', () => {
    const transcript = openTranscript(join(directory, 'missing', 'cdktf.log'));
    for (const line of ['Error: one', 'two']) transcript.add(line);
    expect(transcript.excerpt()).toBe('Error: one\ntwo');
    expect(transcript.failure()).toContain('ENOENT');
  });

  it('redacts the file, and leaves the excerpt whole', () => {
    const transcript = openTranscript(path(), (line) => line.replace('hunter2', '(hidden)'));
    transcript.add('error: hunter2');
    expect([readFileSync(path(), 'utf8'), transcript.excerpt()]).toEqual(['error: (hidden)\n', 'error: hunter2']);
  });

  it.each([
    ['  │ Error: no such image', 'a step of Terraform'],
    ['Error: Cannot build image', 'a step of Terraform without its border'],
    ['terraform_data.join (local-exec): ✗ the Raft group has a leader (60s)', 'a step of a command of ours'],
  ])('quotes from the first error on: %s', (line) => {
    expect(transcriptOf('Initializing', `\x1b[31m${line}\x1b[0m`, 'why').excerpt()).toBe(`${line.trim()}\nwhy`);
  });

  it('quotes an error from before Terraform began', () => {
    const refused = ['nodes = "2.5": not whole', 'prefix = "A": has capital letters'];
    expect(transcriptOf(...refused).excerpt()).toBe(refused.join('\n'));
  });

  it('quotes its last lines when no error is found', () => {
    const excerpt = transcriptOf(...Array.from({ length: 100 }, (_, index) => `line ${index}`)).excerpt();
    expect(excerpt.split('\n')).toHaveLength(40);
    expect(excerpt).toMatch(/line 99$/);
  });
});
