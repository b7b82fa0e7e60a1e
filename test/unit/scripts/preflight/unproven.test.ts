import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { statePath } from '../../../../cluster/state-path.js';
import { openEngines } from '../../../../scripts/access/engines.js';
import { projectDirectory } from '../../../../scripts/lib/paths.js';
import { findUnproven } from '../../../../scripts/preflight/guards.js';
import { fakeEngine } from '../fakes.js';

const prefix = 'unit-test-unproven';

/** A machine with a server and a network, which have their names as ids. */
function machineWith(id: number) {
  const row = (name: string) => `${name}\t${name}\t${prefix}\n`;
  const engine = fakeEngine(([noun]) => (noun === 'volume' ? '' : row(`${noun === 'ps' ? 'server' : 'network'}${id}`)));
  return Object.assign(engine, { machine: { id } });
}

it("takes a server that the state lacks for the cluster's only if the state has its machine's network", async () => {
  const path = statePath(projectDirectory, prefix);
  mkdirSync(dirname(path), { recursive: true });
  onTestFinished(() => {
    rmSync(dirname(path), { recursive: true });
  });
  const instances = [{ attributes: { id: 'network1', name: prefix } }];
  const resources = [{ mode: 'managed', type: 'docker_network', name: 'network', instances }];
  writeFileSync(path, JSON.stringify({ version: 4, resources }));
  const engines = [machineWith(1), machineWith(2)] as const;
  const unproven = await findUnproven(prefix, { ...openEngines(engines[0]), engines });
  expect(unproven.map(({ name }) => name)).toEqual(['server2', 'network2']);
});
