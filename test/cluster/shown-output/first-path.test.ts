/**
 * The README and the first path show what the commands really print. This types their blocks on one default cluster, and
 * compares. The tests follow each other: the reviews name the first primary, so they come before the failover.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually, wide } from '../../support/eventually.js';
import { OwnApp } from '../../support/own-app.js';
import { withProgram } from '../../support/page-blocks.js';
import { run } from '../../support/shell.js';
import { commandsIn, expectBlock, expectRecording, fenced, quoted } from './pages.js';
import { excerpt, renamed, transcript, type Typed } from './transcript.js';

const start = 'docs/guide/start.md';
const ownStack = 'docs/guide/own-stack.md';
/** Warnings depend on the machine, such as its load and its free space. */
const countOfWarnings = /\n\n.* also shows \d+ warnings?\.$/;

let app: OwnApp;
let ports: { postgresPort: number; raftPort: number };

function declare(props: object = {}): void {
  app.declare(app.prefix, { ...ports, ...props });
}

/** @param name of the cluster on the page @param status the exit status that the command must have */
async function type(command: string, name: string, status = 0): Promise<Typed> {
  const line = withProgram(command, app.directory).replace(/\bpgraft(?=-primary)/, app.prefix);
  const options = { cwd: app.directory, env: { ...app.env, PGRAFT_PREFIX: app.prefix }, deadline: 480_000 };
  const began = performance.now();
  const result = await run('bash', ['-c', `exec 2>&1; ${line}`], options);
  const ended = performance.now();
  expect(result.status, result.output).toBe(status);
  const output = renamed(result.output.trimEnd(), app.prefix, name)
    .replaceAll(/(?<=127\.0\.0\.1:)\d+/g, (port) => String(5432 + Number(port) - ports.postgresPort))
    .replace(countOfWarnings, '');
  return { command, output, began, ended };
}

/** Types the one command of a block, and expects the block to have those paragraphs of its output that match. */
async function expectExcerpt(page: string, name: string, status: number, kept: RegExp): Promise<string> {
  const [command = 'false'] = commandsIn(page, name);
  const typed = await type(command, 'shop-db', status);
  await expectBlock(page, name, fenced('console', transcript([{ ...typed, output: excerpt(typed.output, kept) }])));
  return typed.output;
}

function paragraphsOf(output: string, kept: RegExp): string {
  const paragraphs = output.split('\n\n').filter((paragraph) => kept.test(paragraph));
  return paragraphs.join('\n\n');
}

async function awaitHealth(): Promise<void> {
  const status = async () => app.command(['status', '--short']);
  await eventually('a healthy cluster', status, (now) => now.status === 0, wide);
}

async function awaitWrites(): Promise<void> {
  const commit = async () => app.sql('select pg_current_xact_id()').catch(() => '');
  await eventually('a commit on a new primary', commit, Boolean, wide);
}

beforeAll(async () => {
  app = await OwnApp.open();
  ports = await app.clusterPorts();
  // the first page runs the commands as the scripts of a checkout
  const scripts = { status: 'pgraft-cluster status', url: 'pgraft-cluster url' };
  writeFileSync(join(app.directory, 'package.json'), JSON.stringify({ type: 'module', private: true, scripts }));
  declare();
  await app.mustDeploy();
  await awaitHealth();
});
afterAll(async () => app.close());

it('shows a review', async () => {
  declare({ postgresSettings: { shared_buffers: '256MB' } });
  await expectExcerpt(ownStack, 'review', 2, /^## |^\*\*|^- \*\*Data|^### In this order|^1\. /);
});

it('shows a refusal', async () => {
  declare({ nodes: 1 });
  await expectExcerpt(ownStack, 'refusal', 3, /^## |^\*\*|^error: /m);
});

it('shows the comment on a pull request', async () => {
  declare({ nodes: 2 });
  const { output } = await type('npx --no-install pgraft-cluster plan --state-only', 'shop-production', 2);
  await expectBlock('docs/guide/team.md', 'comment', quoted(output.slice(output.indexOf('**'))));
  await expectBlock('README.md', 'comment', quoted(paragraphsOf(output, /^\*\*|^\| majority/m)));
});

it('shows a status, a failover and the return of the server', async () => {
  declare();
  const typed: Typed[] = [];
  let isKilled = false;
  for (const command of commandsIn(start, 'failover')) {
    typed.push(await type(command, 'pgraft', isKilled && command.includes('status') ? 1 : 0));
    if (!command.startsWith('docker kill')) continue;
    isKilled = true;
    await awaitWrites();
  }
  await expectBlock(start, 'failover', fenced('console', transcript(typed)));
  expectRecording('docs/guide/failover.svg', typed);

  const [restart = 'false', status = 'false'] = commandsIn(start, 'return');
  const restarted = await type(restart, 'pgraft');
  await awaitHealth();
  await expectBlock(start, 'return', fenced('console', transcript([restarted, await type(status, 'pgraft')])));
});

it("shows the drill's table", async () => {
  const output = await expectExcerpt('docs/guide/drill.md', 'drill', 0, /^(?:step |The times|Not tried|Drill passed)/m);
  await expectBlock('docs/guide/production.md', 'drill', fenced('text', paragraphsOf(output, /^step /m)));
});
