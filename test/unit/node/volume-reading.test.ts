/** The reading of a volume, by a real bash and the image's own scripts. */
import { spawnSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { failureOf } from '../../../scripts/access/docker-errors.js';
import type { Docker } from '../../../scripts/access/docker.js';
import { volumeDirectory } from '../../../scripts/access/image/paths.js';
import { allParts, fileParts, requestFor } from '../../../scripts/access/image/volume-reading.js';
import { askParts } from '../../../scripts/access/observation.js';
import { outcomeOf } from '../../../scripts/lib/shell.js';
import { NodeShell, script, volume } from './node-shell.js';

const deadline = 60_000;
let node: NodeShell;
let commands: number;

beforeEach(() => {
  node = new NodeShell();
  commands = 0;
  node.provision();
  node.wholeNode();
  node.write(`${volume}/cluster/version`, '0.2.0\n');
  node.write(`${volume}/cluster/protected`, '');
  node.write(`${volume}/cluster/records/site.json`, `{"value":"it's 100%s"}`);
  node.program('psql', `echo '{"isStandby":false,"verifiers":{}}'`);
  symlinkSync(script, join(node.root, 'bin/pgraft-node'));
});

afterEach(() => {
  node.dispose();
});

/** Runs each command with the volume under the node's root. @param arriving what is left of its output */
function dockerOf(arriving = (output: string) => output): Docker {
  const rooted = (text: string) => text.replaceAll(volumeDirectory, `${node.root}${volumeDirectory}`);
  const env = {
    PATH: `${node.root}/bin:${process.env['PATH'] ?? ''}`,
    PGRAFT_ROOT: node.root,
    PG_MAJOR: '17',
    SHLVL: '1',
  };
  const exec: Docker['exec'] = async (_, [program = '', ...args], { input = '' }) => {
    commands += 1;
    const options = { input: rooted(input), env, encoding: 'utf8', timeout: deadline } as const;
    const { status, signal, stdout, stderr } = spawnSync(program, args.map(rooted), options);
    const ended = { exitCode: status, signal, stdout: arriving(stdout), stderr, duration: 0 };
    const failure = failureOf(ended);
    return Promise.resolve({ ...outcomeOf(ended, program, deadline), ...(failure && { failure }) });
  };
  return { exec } as Docker;
}

const asking = { deadline, verifiersWait: 30 };

async function expectAsSingly() {
  const together = await askParts(dockerOf(), 'server', allParts, asking);
  expect(commands).toBe(1);
  for (const part of allParts)
    expect(await askParts(dockerOf(), 'server', [part], asking)).toEqual({ [part]: together[part] });
  return together;
}

it('gives all parts by one command, also those after one that fails', async () => {
  expect(await expectAsSingly()).toMatchObject({
    records: { ok: true, stdout: `configured\n{"value":"it's 100%s"}\n` },
    version: { ok: true, stdout: '0.2.0\n' },
    dataVersion: { ok: true, stdout: 'old\n' },
    protection: { ok: true, stdout: 'protected\n' },
    backupSettings: { ok: false, code: 'no-backups', problem: 'pgraft-node: this node has no backup settings' },
    tls: { ok: true },
    access: { ok: true },
    state: { ok: true, stdout: expect.stringContaining('configured=yes\n') as unknown },
    secrets: { ok: true, stdout: expect.stringMatching(/^raft\.key [^]*^roles \w/m) as unknown },
  });
});

it('keeps the NUL bytes of a damaged file', async () => {
  node.write(`${volume}/cluster/version`, '0.\0\0\0');
  node.write(`${volume}/cluster/records/site.json`, Buffer.alloc(16));
  expect(await expectAsSingly()).toMatchObject({ version: { ok: true, stdout: '0.\0\0\0' } });
});

it('takes no part for empty that an answer has lost', async () => {
  const cut = dockerOf((output) => output.slice(0, output.indexOf('protected\n') + 'prot'.length));
  const parts = await askParts(cut, 'server', allParts, asking);
  expect(parts.version).toMatchObject({ ok: true, stdout: '0.2.0\n' });
  for (const part of allParts.slice(allParts.indexOf('protection')))
    expect(parts[part], part).toMatchObject({ known: false, failure: 'unanswered' });
});

it('gives the files with a plain shell, as in a temporary container', async () => {
  const { words } = requestFor(fileParts);
  expect(words).toEqual(['sh']);
  const whole = await askParts(dockerOf(), 'server', allParts, asking);
  expect(whole).toMatchObject(await askParts(dockerOf(), 'server', fileParts, asking));
});

it('tells settings with their checksum from damaged ones', async () => {
  const check = async () => (await askParts(dockerOf(), 'server', ['settingsCheck'], asking)).settingsCheck;
  node.call(`save_settings "work_mem = '8MB'"`);
  expect(await check()).toMatchObject({ ok: true });
  node.write(`${volume}/cluster/settings.conf`, "work_mem = '9MB'\n");
  expect(await check()).toMatchObject({ known: true, ok: false });
});
