/** The code blocks of the manual, for tests that type them. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The first code block in that language under a heading of the page, without prompts. @param path below docs/ */
export function blockIn(path: string, heading: string, language = 'console'): string {
  const page = readFileSync(join(import.meta.dirname, '../../docs', path), 'utf8');
  const section = page.split(/^#+ /m).find((text) => text.startsWith(`${heading}\n`)) ?? '';
  const block = new RegExp(`^\`\`\`${language}\\n([^]*?)^\`\`\`$`, 'm').exec(section)?.[1];
  if (block === undefined) throw new Error(`${path} has no ${language} block under "${heading}"`);
  return block.replaceAll(/^\$ /gm, '');
}

/** npx would take a second to find the program, and ask the registry if it does not. @param program a command line */
export function withProgram(block: string, program: string): string {
  return block.replaceAll('npx pgraft-cluster', program);
}
