import { readFileSync, rmSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Machine } from '../../../../../cluster/hosts.js';
import { companionTag } from '../../../../../cluster/image-tag.js';
import { Engine } from '../../../../../scripts/access/engine.js';
import { clusterDirectory, programDirectory } from '../../../../../scripts/lib/paths.js';
import { lineReport } from '../../../../../scripts/lib/report.js';
import { isFree } from '../../../../../scripts/preflight/guards.js';
import { buildCompanionImage, buildImage } from '../../../../../scripts/operations/machines/build-image.js';
import { tryPorts } from '../../../../../scripts/operations/machines/try-ports.js';
import { releasePorts, takePorts } from '../../../../support/ports.js';
import { clusterOn, machinesIn, prefix as unusedPrefix, threeMachines } from '../../fake-machines.js';
import { silentReport } from '../../fakes.js';
import { ScriptedMachines } from './scripted-machines.js';

const { server } = clusterOn(threeMachines);
const patched = { ...server, buildArguments: { PATCH_DATE: '2027-01-05' } };

async function provide(machines: ScriptedMachines): Promise<string[]> {
  const report = silentReport();
  await buildImage(server, { docker: machines.docker, report, local: new Engine('Docker', machines.transport(0)) });
  return report.titles;
}

describe('the image on the machines', () => {
  // a build avoids the primary's machine, and would find the primary of the cluster that runs in this checkout
  beforeEach(() => {
    vi.stubEnv('PGRAFT_PREFIX', unusedPrefix);
  });
  afterEach(() => {
    vi.unstubAllEnvs();
  });

  it('is built once, on the first, and copied to the others; a second time nothing is done', async () => {
    const machines = new ScriptedMachines(threeMachines).put('down', [0]);
    expect(await provide(machines)).toEqual(['the image is built', 'the image is copied to machine 2, 3']);
    expect([machines.ran('build'), machines.ran('tag')]).toEqual([[1], [2, 3]]);
    expect(new Set([1, 2, 3].map((id) => machines.read(id, 'image'))).size).toBe(1);
    expect(await provide(machines)).toEqual([]);
  });

  it("is announced step by step, without a step's whole script", async () => {
    const steps = `#5 [build 2/9] RUN apt-get update${' && true'.repeat(100)}\n#6 [build 3/9] COPY node /node\n`;
    const machines = new ScriptedMachines(threeMachines).put('down', [0]).put('steps', [1], steps);
    const lines: string[] = [];
    const report = lineReport((line) => lines.push(line));
    await buildImage(server, { docker: machines.docker, report, local: new Engine('Docker', machines.transport(0)) });
    expect(lines.slice(0, 2)).toEqual([
      expect.stringMatching(/^ {2}waiting for the image: RUN apt-get update.{42}…$/),
      '  waiting for the image: COPY node /node',
    ]);
  });

  it.each(['pooler', 'exporter'] as const)('of the %s is built once for hooks that run at once', async (companion) => {
    const prefix = `pgtest-images-${process.pid}`;
    onTestFinished(() => {
      rmSync(clusterDirectory(prefix), { recursive: true, force: true });
    });
    const machines = new ScriptedMachines(threeMachines).put('down', [0]);
    const tools = {
      docker: machines.docker,
      report: silentReport(),
      local: new Engine('Docker', machines.transport(0)),
    };
    await Promise.all([1, 2].map(async () => buildCompanionImage({ prefix, server: patched }, companion, tools)));
    const tag = companionTag(companion, programDirectory, { patchDate: '2027-01-05' });
    expect(readFileSync(machines.file(1, 'calls'), 'utf8')).toContain(
      `--tag ${tag} --build-arg PATCH_DATE=2027-01-05 `,
    );
    expect(readFileSync(machines.file(1, 'calls'), 'utf8').match(/^build/gm)).toHaveLength(1);
  });

  it('comes from a machine that has it, even a leaving one, before the local engine', async () => {
    const machines = new ScriptedMachines(machinesIn({ 1: 'leaving', 2: 'leaving', 3: 'active' })).put('image', [0, 2]);
    await provide(machines);
    expect([machines.ran('build'), machines.ran('save'), machines.ran('load')]).toEqual([[], [2], [3]]);
  });

  it.each([
    ['amd64', [], [0]],
    ['arm64', [1], [1]],
  ])('comes from a local engine with %s only if the machines have that', async (architecture, built, saved) => {
    const machines = new ScriptedMachines(threeMachines).put('image', [0]).put('architecture', [0], architecture);
    await provide(machines);
    expect([machines.ran('build'), machines.ran('save')]).toEqual([built, saved]);
  });

  it("can be built here for the machines' architecture, by the command that a failed build prints", async () => {
    const machines = new ScriptedMachines(threeMachines).put('offline', [1]);
    machines.put('image', [0]).put('architecture', [0], 'arm64');
    await expect(provide(machines)).rejects.toThrow(
      /on machine 1 [^]*failure resolving[^]*\n {4}docker build --platform linux\/amd64 --tag image:1 .*images\/server$/,
    );
  });

  it.each([[[2]], [[2, 3]]])('names the machines %j that cannot take it, and reaches the others', async (full) => {
    const machines = new ScriptedMachines(threeMachines).put('full', full);
    await expect(provide(machines)).rejects.toThrow(
      'no server was changed: image image:1 cannot be copied to machine 2 (root@192.0.2.2): no space left on device',
    );
    expect(machines.read(3, 'image') === machines.read(1, 'image')).toBe(!full.includes(3));
  });

  it('is removed from a machine that cannot unpack it, so that the next deploy copies it again', async () => {
    const machines = new ScriptedMachines(threeMachines).put('packed', [2]);
    await expect(provide(machines)).rejects.toThrow(
      /^no server was changed: image image:1 cannot be copied to machine 2 \S+ .*sha256:0a: not found; .* on machine 1 /,
    );
    expect([machines.ran('image rm'), machines.read(2, 'image')]).toEqual([[2], undefined]);
    rmSync(machines.file(2, 'packed'));
    expect(await provide(machines)).toEqual(['the image is copied to machine 2']);
  });

  it('stays on a machine where a container uses it, although no new container starts', async () => {
    const machines = new ScriptedMachines(threeMachines).put('packed', [2]).put('used', [2]);
    await expect(provide(machines)).rejects.toThrow(
      /starts no container: .*; the image stays there.* image rm image:1"/,
    );
    expect(machines.ran('image rm')).toEqual([]);
  });

  it('has to be removed by hand from a machine where its trial gave no answer', async () => {
    const machines = new ScriptedMachines(threeMachines);
    for (const engine of machines.docker.engines.slice(1, 2))
      vi.spyOn(engine, 'runContainer').mockRejectedValue(new Error('no answer'));
    await expect(provide(machines)).rejects.toThrow(/machine 2 .*no answer; .*192\.0\.2\.2 image rm image:1"/);
  });
});

describe('the trial of the ports', () => {
  it("listens on a new machine's ports while they are tried, and frees them", async () => {
    const ports = await takePorts(22_300, 22_399, 3);
    onTestFinished(() => {
      releasePorts(ports);
    });
    const [postgresPort = 0, raftPort, healthPort] = ports;
    const machine: Machine = { id: 1, ssh: 'root@db1', address: '127.0.0.1', state: 'active' };
    const { nodes } = clusterOn(threeMachines, { postgresPort, raftPort, healthPort });
    const transport = new ScriptedMachines([machine]).transport(1);
    const shell = () => Promise.resolve({ ok: true, stdout: '', problem: '' });
    const engine = new Engine('machine 1', { ...transport, shell }, machine);
    const free = async () => Promise.all(ports.map(async (port) => isFree(port, machine.address)));
    let during: boolean[] = [];
    const findings = await tryPorts(
      { prefix: 'pgunit', nodes, server },
      [{ engine, machine, isNew: true }],
      async () => {
        during = await free();
        return { kind: 'open' };
      },
    );
    expect([findings.refusals, during, await free()]).toEqual([[], [false, false, false], [true, true, true]]);
  });
});
