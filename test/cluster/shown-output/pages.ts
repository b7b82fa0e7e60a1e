/** The blocks that show real output. Each follows a comment `<!-- output: name -->` in its page. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import prettier from 'prettier';
import { expect } from 'vitest';
import { recording, textIn } from './recording.js';
import { comparable, transcript, type Typed } from './transcript.js';

const repository = join(import.meta.dirname, '..', '..', '..');
const rewrites = process.env['PGRAFT_TEST_REWRITE'] === '1';
const advice = 'if the new output is right, run npm run docs:output';

const read = (path: string) => readFileSync(join(repository, path), 'utf8');

/** A code block, or a quotation. */
function blockPattern(name: string): RegExp {
  return new RegExp(`(?<=<!-- output: ${name} -->\\n\\n)(?:\`\`\`[^]*?\\n\`\`\`|>.*(?:\\n>.*)*)`);
}

function blockOf(page: string, name: string): string {
  const [block] = blockPattern(name).exec(read(page)) ?? [];
  if (block === undefined) throw new Error(`${page} has no block after <!-- output: ${name} -->`);
  return block;
}

export function commandsIn(page: string, name: string): string[] {
  return blockOf(page, name).match(/(?<=^\$ ).*/gm) ?? [];
}

export function fenced(language: string, text: string): string {
  return `\`\`\`${language}\n${text}\n\`\`\``;
}

export function quoted(markdown: string): string {
  return markdown.replaceAll(/^/gm, '> ');
}

/** A difference does not end the test, so that one run names all stale blocks. */
export async function expectBlock(page: string, name: string, markdown: string): Promise<void> {
  const path = join(repository, page);
  const options = await prettier.resolveConfig(path);
  const block = (await prettier.format(markdown, { ...options, filepath: path })).trimEnd();
  if (rewrites)
    writeFileSync(
      path,
      read(page).replace(blockPattern(name), () => block),
    );
  expect.soft(comparable(block), `"${name}" in ${page}; ${advice}`).toEqual(comparable(blockOf(page, name)));
}

export function expectRecording(file: string, typed: readonly Typed[]): void {
  if (rewrites) writeFileSync(join(repository, file), recording(typed));
  expect.soft(comparable(transcript(typed)), `${file}; ${advice}`).toEqual(comparable(textIn(read(file))));
}
