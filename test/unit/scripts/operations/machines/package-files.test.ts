import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { hookCluster } from '../../../../../cluster/container-definition.js';
import { imageContext } from '../../../../../cluster/image-tag.js';
import { checkSettings } from '../../../../../cluster/settings/checks.js';
import { UserError } from '../../../../../scripts/lib/errors.js';
import { projectDirectory } from '../../../../../scripts/lib/paths.js';
import { findForeignFiles, withPackageFiles } from '../../../../../scripts/operations/machines/package-files.js';
import { debBytes, keepDeb } from '../../../../support/package-files.js';
import { threeMachines } from '../../fake-machines.js';
import { ScriptedMachines } from './scripted-machines.js';

const context = imageContext(projectDirectory);
const serverWith = (...packages: string[]) => hookCluster(checkSettings({ packages }, 'test'), 'image:1').server;

async function build<T>(server: Parameters<typeof withPackageFiles>[0], work: (copy: string) => T) {
  const [engine] = new ScriptedMachines(threeMachines).docker.engines;
  return withPackageFiles(server, { context, engine }, async (copy) => Promise.resolve(copy).then(work));
}

describe('the architecture of a file', () => {
  it('has to be that of every machine, or all', async () => {
    const { engines } = new ScriptedMachines(threeMachines).put('architecture', [3], 'arm64\n').docker;
    const { path } = keepDeb('tiny', { architecture: 'amd64' });
    const server = serverWith(path, keepDeb('plain').path);
    expect(await findForeignFiles(server, engines.slice(0, 2))).toEqual([]);
    expect(await findForeignFiles(server, engines)).toEqual([
      expect.stringMatching(/: the file is for amd64, and .*machine 3.* runs on arm64; use the file for arm64$/),
    ]);
  });
});

describe('the context of a build', () => {
  it("is the program's own without a file", async () => {
    expect(await build(serverWith('less'), String)).toBe(context);
  });

  it('is a copy with each file under the name of its package, for the time of the build', async () => {
    const copy = await build(serverWith(keepDeb('tiny').path), (copy) => {
      expect(readFileSync(join(copy, 'tiny.deb'))).toEqual(debBytes('tiny'));
      expect(existsSync(join(copy, 'Dockerfile'))).toBe(true);
      return copy;
    });
    expect(existsSync(copy)).toBe(false);
  });

  it('stays if the error advises to build it by hand', async () => {
    const advise = (copy: string) => {
      throw new UserError(copy);
    };
    const copy = await build(serverWith(keepDeb('tiny').path), advise).catch(
      (error: unknown) => (error as Error).message,
    );
    onTestFinished(() => {
      rmSync(copy, { recursive: true, force: true });
    });
    expect(existsSync(join(copy, 'tiny.deb'))).toBe(true);
  });

  it('never gets other bytes than the tag stands for', async () => {
    const { path, text } = keepDeb('tiny');
    const planned = serverWith(path);
    writeFileSync(resolve(projectDirectory, path), debBytes('tiny', { version: '2' }));
    await expect(build(planned, String)).rejects.toThrow(`has changed since the plan was made; put ${text} there`);
    rmSync(resolve(projectDirectory, path));
    await expect(build(planned, String)).rejects.toThrow(`cannot be read (ENOENT); put ${text} there`);
    await expect(build(serverWith(path), String)).rejects.toThrow('there is no such file');
    await expect(build({ buildArguments: planned.buildArguments }, String)).rejects.toThrow(`the image needs ${text}`);
  });
});
