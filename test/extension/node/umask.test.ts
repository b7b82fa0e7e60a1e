/** An image's tag does not cover the modes of its sources, so its files must not depend on them. */
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { buildImage, buildOptions } from '../../support/image.js';
import { docker, mustRun, run } from '../../support/shell.js';

it.each([
  ['server', 'pgraft-node', ['/usr/lib/postgresql', '/usr/share/postgresql', '/etc/pgbackrest']],
  ['pooler', 'pgraft-pooler', []],
  ['exporter', 'pgraft-exporter', ['/etc/pgraft-exporter']],
])(
  'the user of the %s image can use its files, if the sources were written under umask 077',
  async (name, program, directories) => {
    const context = mkdtempSync(join(tmpdir(), 'pgraft-context-'));
    const image = `pgtest-${process.pid}-umask:${name}`;
    onTestFinished(async () => {
      rmSync(context, { recursive: true });
      // other images need its layers of packages
      await run('docker', ['image', 'rm', '--no-prune', image]);
    });
    cpSync(join(import.meta.dirname, '../../../images', name), context, { recursive: true });
    await mustRun('chmod', ['-R', 'go=', context]);
    buildImage(image, () => [...(name === 'server' ? buildOptions() : []), context]);

    const find = async (...args: string[]) =>
      docker('run', '--rm', '--network', 'none', '--entrypoint', 'find', image, ...args);
    const closed = '! -type l ( ! -readable -o -perm -u=x ! -executable )'.split(' ');
    expect(await find('/usr/local', ...directories, ...closed)).toBe('');
    expect(await find('/usr/local/bin', '-executable')).toContain(program);
  },
  15 * 60_000,
);
