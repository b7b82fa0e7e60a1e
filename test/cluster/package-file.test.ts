/** An extension from a .deb file that is kept with the code of a team's own app. The cases share one cluster, in order. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { OwnApp } from '../support/own-app.js';
import { buildOwnExtension, ownPackage } from '../support/own-extension.js';
import { checksumOf, debBytes } from '../support/package-files.js';
import { failureOf } from '../support/rules.js';
import { docker, type Ended } from '../support/shell.js';

const minutes = 60_000;
const path = 'vendor/our extension.deb';

describe('an extension from a .deb file', { timeout: 15 * minutes }, () => {
  let app: OwnApp;
  let bytes: Buffer;
  let props: object;
  let servers: Record<string, string>;

  const declare = (...packages: string[]) => {
    app.declare('db', { ...props, packages });
  };
  const command = async (...args: string[]) => app.command(args, app.prefix, { deadline: 10 * minutes });
  const expectSuccess = ({ status, output }: Ended) => {
    expect(status, output).toBe(0);
  };
  const expectRefusal = async (cause: string) => {
    expect(failureOf(await app.deploy())).toContain(`no server was changed: ${cause}`);
    expect(await app.servers()).toEqual(servers);
  };

  beforeAll(async () => {
    app = await OwnApp.open();
    props = { prefix: app.prefix, nodes: 1, backup: true, ...(await app.clusterPorts()) };
    bytes = await buildOwnExtension();
    mkdirSync(join(app.directory, 'vendor'));
    writeFileSync(join(app.directory, path), bytes);
  }, 15 * minutes);
  afterAll(async () => {
    await app.close();
  });

  it('is declared and used, and the label has its name, version and checksum', async () => {
    declare(path);
    await app.mustDeploy();
    servers = await app.servers();
    await app.sql(`create extension twice;
      create table numbers (n int, doubled bigint generated always as (twice(n)) stored);
      insert into numbers values (21)`);
    expect(await app.sql('select doubled from numbers')).toBe('42');
    const label = await docker(
      'inspect',
      '--format',
      '{{index .Config.Labels "pgraft.packages"}}',
      await app.primary(),
    );
    expect(label).toBe(`${ownPackage}=1.0-1@sha256:${checksumOf(bytes)}`);
  });

  it('is restored from a backup, whose archive does not know its path', async () => {
    expectSuccess(await command('backup'));
    const archives = readFileSync(join(app.directory, '.pgraft', app.prefix, 'backups.json'), 'utf8');
    expect(archives).toContain(checksumOf(bytes));
    expect(archives).not.toContain('vendor');
    expectSuccess(await command('backup', '--rehearse'));
    const copy = `${app.prefix}-copy`;
    expectSuccess(await command('restore', '--to', 'latest', '--as', copy));
    await app.sql('insert into numbers values (4)', copy);
    expect(await app.sql('select doubled from numbers order by n', copy)).toBe('8\n42');
  });

  it('cannot be removed while it is in use', async () => {
    declare();
    const failure = failureOf(await app.deploy());
    expect(failure).toContain('no server was changed: the new image lacks what the data uses: extension twice');
    expect(failure).toContain(`keep ${ownPackage} in packages`);
    expect(await app.servers()).toEqual(servers);
  });

  it('is named by a restore that lacks it', async () => {
    declare();
    expect(failureOf(await command('restore', '--to', 'latest', '--as', `${app.prefix}-lacking`))).toContain(
      `may need the .deb file of ${ownPackage} 1.0-1 (SHA-256 ${checksumOf(bytes)}); add its path to packages`,
    );
  });

  it('is refused for another architecture', async () => {
    writeFileSync(join(app.directory, path), debBytes(ownPackage, { architecture: 'm68k' }));
    declare(path);
    await expectRefusal(`packages has "${path}": the file is for m68k`);
  });

  it('is refused once the file is gone, while the status and a destroy still work', async () => {
    rmSync(join(app.directory, path));
    await expectRefusal(`packages has "${path}": there is no such file`);
    expectSuccess(await command('status'));
    const copy = `${app.prefix}-copy`;
    expectSuccess(await app.command(['destroy', '--yes'], copy, { deadline: 10 * minutes }));
    expectSuccess(await app.destroy());
    expect([await app.servers(), await app.servers(copy)]).toEqual([{}, {}]);
  });
});
