/** Two clusters in one stack. They need different ports; removing one leaves the other alone, and deletes its data once a deploy has turned protectData off. */
import { DockerProvider } from '@cdktf/provider-docker/lib/provider/index.js';
import { App, TerraformOutput, TerraformStack } from 'cdktf';
import { PgraftCluster } from 'pgraft-cluster';

const app = new App();
const stack = new TerraformStack(app, 'databases');
new DockerProvider(stack, 'docker');
stack.addOverride('terraform.required_providers.docker.version', '3.9.0');

const shop = new PgraftCluster(stack, 'shop-db', {
  nodes: 3,
  postgresPort: 5432,
  raftPort: 7001,
  postgresSettings: { work_mem: '16MB' },
  protectData: true,
});
const audit = new PgraftCluster(stack, 'audit-db', {
  nodes: 1,
  postgresPort: 5442,
  raftPort: 7011,
  protectData: true,
});

new TerraformOutput(stack, 'shop', { value: shop.url() });
new TerraformOutput(stack, 'audit', { value: audit.url() });

app.synth();
