/** A web application with its database. After `npx --no-install cdktf deploy` it answers on http://127.0.0.1:8080. */
import { Container } from '@cdktf/provider-docker/lib/container/index.js';
import { Image } from '@cdktf/provider-docker/lib/image/index.js';
import { DockerProvider } from '@cdktf/provider-docker/lib/provider/index.js';
import { App, AssetType, TerraformAsset, TerraformStack } from 'cdktf';
import { PgraftCluster } from 'pgraft-cluster';

const app = new App();
const stack = new TerraformStack(app, 'shop');
new DockerProvider(stack, 'docker');
stack.addOverride('terraform.required_providers.docker.version', '3.9.0');

const db = new PgraftCluster(stack, 'shop-db', {
  nodes: 3,
  postgresPort: 5432,
  raftPort: 7001,
  pooler: true,
  protectData: true,
});

const source = new TerraformAsset(stack, 'web-source', { path: 'web', type: AssetType.DIRECTORY });
const image = new Image(stack, 'web-image', {
  name: `shop-web:${source.assetHash.slice(0, 12)}`,
  buildAttribute: { context: source.path },
});
new Container(stack, 'web', {
  name: 'shop-web',
  image: image.name,
  restart: 'unless-stopped',
  mustRun: false,
  ports: [{ internal: 8080, external: 8080, ip: '127.0.0.1' }],
  networksAdvanced: [{ name: db.network }],
  volumes: [{ volumeName: db.credentials.volume, containerPath: '/run/db', readOnly: true }],
  dependsOn: [db.credentials],
});

app.synth();
