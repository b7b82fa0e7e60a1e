/** The code blocks of the manual, for tests that type them. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The first code block in that language under a heading of the page, without prompts. @param path below docs/ */
export function blockIn(path: string, heading: string, language = 'console'): string {
  const [block] = blocksIn(path, heading, language);
  if (block === undefined) throw new Error(`${path} has no ${language} block under "${heading}"`);
  return block;
}

/** As blockIn(), but all of them. */
export function blocksIn(path: string, heading: string, language = 'console'): string[] {
  return blocksOf(readFileSync(join(import.meta.dirname, '../../docs', path), 'utf8'), heading, language);
}

/** As blocksIn(), for the text of a page. */
export function blocksOf(page: string, heading: string, language = 'console'): string[] {
  const blocks: string[] = [];
  let section: string | undefined;
  // a block is matched whole, so that a comment of a script in it is not taken for a heading
  for (const [, title, kind, block = ''] of page.matchAll(/^#+ (.*)$|^```(\w*)\n([^]*?)^```$/gm)) {
    section = title ?? section;
    if (section === heading && kind === language) blocks.push(block.replaceAll(/^\$ /gm, ''));
  }
  return blocks;
}

/** npx would take a second to find the program, and ask the registry if it does not. @param directory of the app or checkout */
export function withProgram(block: string, directory: string): string {
  const installed = join('node_modules', 'pgraft-cluster');
  if (existsSync(join(directory, installed)))
    return block.replaceAll('npx --no-install pgraft-cluster', `node ${installed}/pgraft_cluster.mjs`);
  // as ClusterProject.start(): for these two the launcher runs the setup, which would rebuild what other tests use
  return block
    .replaceAll(/npx --no-install pgraft-cluster(?= (?:start|deploy)\b)/g, 'node scripts/run.mjs')
    .replaceAll('npx --no-install pgraft-cluster', 'node pgraft_cluster.mjs');
}
