/** The stack of main.ts: one cluster, a local state, the Docker provider, and outputs with the client addresses. */
import { DockerProvider, type DockerProviderConfig } from '@cdktf/provider-docker/lib/provider/index.js';
import { LocalBackend, TerraformOutput, TerraformStack, type App } from 'cdktf';
import { currentAttempt, readRecord, recordPath } from '../cluster/cluster-record.js';
import { chosenEngine } from '../cluster/docker-engine.js';
import type { ClusterSettings } from '../cluster/settings/schema.js';
import { stackId, statePath } from '../cluster/state-path.js';
import { clusterTopology } from '../cluster/topology.js';
import { embeddedProvider, registryVersion } from '../base/docker-provider.mjs';
import { oldestVersion } from '../base/requirements.mjs';
import { PgraftCluster, placeKey, type Place } from './pgraft-cluster.js';

/** Older versions refresh what they are to forget, and so fail at a lost machine. */
const oldestForHosts = '1.9.3';

/**
 * @param root the project's directory, absolute
 * @param program where this program is, absolute. @default - this one
 */
export function declareStack(app: App, settings: ClusterSettings, root: string, program?: string): void {
  const stack = new TerraformStack(app, stackId);
  const record = readRecord(recordPath(root, settings.prefix));
  const attempt = currentAttempt(record.firstDeploy);
  const restores = record.restore !== undefined;
  const place: Place = { root, attempt, restores, standalone: true, ...(program !== undefined && { program }) };
  stack.node.setContext(placeKey, place);
  declareTerraform(stack, settings, root);
  const cluster = new PgraftCluster(stack, 'Default', settings);

  const output = (name: string, value: unknown) => new TerraformOutput(stack, name, { value });
  output('read_write', cluster.url('read-write'));
  output('read_only', cluster.url('prefer-standby'));
  output(
    'nodes',
    Object.fromEntries(
      clusterTopology(settings).nodes.map(({ id, name, container, address, postgresPort, raftPort }) => [
        name,
        { id, container, ...(address !== undefined && { address }), postgres_port: postgresPort, raft_port: raftPort },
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
  new DockerProvider(stack, 'docker', settings.hosts === undefined ? engineOfContext() : {});
  stack.addOverride(
    'terraform.required_version',
    `>=${settings.hosts === undefined ? oldestVersion('terraform') : oldestForHosts}`,
  );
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
  if (choice === 'registry') return { version: registryVersion };
  const { address, version } = embeddedProvider();
  return { source: address, version };
}
