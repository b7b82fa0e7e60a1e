/**
 * A cluster on machines that are declared in HCL. After each change of the machines, run this and commit the result:
 *
 *   terraform -chdir=machines output -json database_machines > machines.json
 */
import { readFileSync } from 'node:fs';
import { App, TerraformStack } from 'cdktf';
import { PgraftCluster, type PgraftHost } from 'pgraft-cluster';

const user = 'deploy';
const s3 = { bucket: 'shop', endpoint: 's3.example.com', region: 'eu-west-1' };
/** The public age keys of those who may restore. */
const recipients = ['age1…'];
/** The networks from which clients connect. */
const firewall = ['10.0.2.0/24'];
/** The machines that you take out of the cluster, as in `{ 1: { ssh: 'deploy@10.0.0.1', state: 'lost' } }`. */
const marked: Record<number, PgraftHost> = {};

const addresses = JSON.parse(readFileSync('machines.json', 'utf8')) as Record<string, string>;
const hosts = Object.fromEntries(Object.entries(addresses).map(([id, address]) => [id, `${user}@${address}`]));

const app = new App();
const stack = new TerraformStack(app, 'production');
new PgraftCluster(stack, 'shop-production', {
  hosts: { ...hosts, ...marked },
  firewall,
  backup: { s3, recipients },
  protectData: true,
  pooler: true,
  exporter: true,
  bindAddress: 'machine', // publishes the poolers and the exporter
});
app.synth();
