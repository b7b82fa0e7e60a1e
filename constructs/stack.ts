/** The stack of main.ts: one cluster, a local state, the Docker provider, and outputs with the client addresses. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DockerProvider, type DockerProviderConfig } from '@cdktf/provider-docker/lib/provider/index.js';
import { LocalBackend, TerraformOutput, TerraformStack, type App } from 'cdktf';
import { currentAttempt, readRecord, recordPath } from '../cluster/cluster-record.js';
import { chosenEngine } from '../cluster/docker-engine.js';
import type { ClusterSettings } from '../cluster/settings.js';
import { stackId, statePath } from '../cluster/state-path.js';
import { clusterTopology } from '../cluster/topology.js';
import { programDirectory } from '../setup/directories.mjs';
import { sourceAddress } from '../setup/provider.mjs';
import { registryVersion } from '../setup/registry.mjs';
import { oldestVersion } from '../setup/requirements.mjs';
import { PgraftCluster, placeKey, type Place } from './pgraft-cluster.js';

/**
 * @param root the project's directory, absolute
 * @param program where this program is, absolute. @default - this one
 */
export function declareStack(app: App, settings: ClusterSettings, root: string, program?: string): void {
  const stack = new TerraformStack(app, stackId);
  const attempt = currentAttempt(readRecord(recordPath(root, settings.prefix)).firstDeploy);
  const place: Place = { root, attempt, standalone: true, ...(program !== undefined && { program }) };
  stack.node.setContext(placeKey, place);
  declareTerraform(stack, settings, root);
  const cluster = new PgraftCluster(stack, 'Default', settings);

  const output = (name: string, value: unknown) => new TerraformOutput(stack, name, { value });
  output('read_write', cluster.url('read-write'));
  output('read_only', cluster.url('prefer-standby'));
  output(
    'nodes',
    Object.fromEntries(
      clusterTopology(settings).nodes.map(({ id, name, container, postgresPort, raftPort }) => [
        name,
        { id, container, postgres_port: postgresPort, raft_port: raftPort },
      ]),
    ),
  );
}

/**
 * Declare the minimum Terraform version, the backend and the provider. Nothing else depends on the provider's source.
 *
 * @param root the project's directory, absolute, since Terraform runs in the directory of the synthesized stack
 */
function declareTerraform(stack: TerraformStack, settings: ClusterSettings, root: string): void {
  new LocalBackend(stack, { path: statePath(root, settings.prefix) });
  new DockerProvider(stack, 'docker', engineOfContext());
  stack.addOverride('terraform.required_version', `>=${oldestVersion('terraform')}`);
  for (const [key, value] of Object.entries(dockerProvider(settings.dockerProvider))) {
    stack.addOverride(`terraform.required_providers.docker.${key}`, value);
  }
}

/** The engine of the docker context. The provider reads DOCKER_HOST by itself. */
function engineOfContext(): DockerProviderConfig {
  const engine = process.env['DOCKER_HOST'] ? undefined : chosenEngine();
  if (engine === undefined) return {};
  return { host: engine.host, ...(engine.certificates !== undefined && { certPath: engine.certificates }) };
}

function dockerProvider(choice: ClusterSettings['dockerProvider']): Readonly<Record<string, string>> {
  return choice === 'registry'
    ? { version: registryVersion }
    : { source: sourceAddress(join(programDirectory, 'provider')), version: embeddedVersion() };
}

/** The version that provider/ builds and setup.mjs installs; all three read the same file. */
function embeddedVersion(): string {
  const text = readFileSync(join(programDirectory, 'provider', 'version.json'), 'utf8');
  return (JSON.parse(text) as { version: string }).version;
}
