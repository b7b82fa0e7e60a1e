/** A database that CI deploys, from a fresh checkout each time: the state and the secrets are kept on the machine of the cluster. */
import { DockerProvider } from '@cdktf/provider-docker/lib/provider/index.js';
import { App, LocalBackend, TerraformStack } from 'cdktf';
import { PgraftCluster } from 'pgraft-cluster';

/** A directory that the runner keeps. Any other backend of Terraform does as well for the state. */
const home = '/srv/databases';

const app = new App();
const stack = new TerraformStack(app, 'shop');
new DockerProvider(stack, 'docker');
stack.addOverride('terraform.required_providers.docker.version', '3.9.0');
new LocalBackend(stack, { path: `${home}/shop.tfstate` });
new PgraftCluster(stack, 'shop-db', { home, nodes: 3, postgresPort: 5432, raftPort: 7001, protectData: true });

app.synth();
