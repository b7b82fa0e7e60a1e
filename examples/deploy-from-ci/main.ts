/** Staging and production from one class, deployed by runners that keep nothing. docs/guide/team.md explains it. */
import { App, HttpBackend, TerraformOutput, TerraformStack } from 'cdktf';
import { PgraftCluster, type PgraftClusterProps } from 'pgraft-cluster';

/** Any backend does that locks, and has a login that can only read. This one takes its login from TF_HTTP_*. */
const backend = 'https://state.example.com';
const s3 = { endpoint: 's3.example.com' };
/** The public age keys of those who may restore. */
const recipients = ['age1…'];
/** The networks from which clients connect. */
const firewall = ['10.0.2.0/24'];
const staging = { hosts: { 1: 'deploy@10.0.1.1' } };
const production = { hosts: { 1: 'deploy@10.0.0.1', 2: 'deploy@10.0.0.2', 3: 'deploy@10.0.0.3' } };

class ShopStack extends TerraformStack {
  /** @param props what differs between the stacks */
  constructor(app: App, name: string, props: PgraftClusterProps) {
    super(app, name);
    // Each cluster of an app needs a prefix of its own. Changing it later deletes the cluster.
    const prefix = `shop-${name}`;
    const address = `${backend}/${prefix}`;
    new HttpBackend(this, {
      address,
      lockAddress: `${address}/lock`,
      lockMethod: 'POST',
      unlockAddress: `${address}/lock`,
      unlockMethod: 'DELETE',
    });
    const db = new PgraftCluster(this, 'db', {
      prefix,
      firewall,
      backup: { s3: { bucket: `${prefix}-backups`, ...s3 }, recipients },
      protectData: true,
      ...props,
    });
    // Pull requests read the state, so this URL has no password. For the application's secret store, this command prints
    // it with the password, and writes the CA to .pgraft/shop-production/ca.crt:
    //   PGRAFT_PREFIX=shop-production npx --no-install pgraft-cluster url --ca /etc/shop/ca.crt
    new TerraformOutput(this, 'url', { value: db.url('read-write', { ca: '/etc/shop/ca.crt' }) });
  }
}

const app = new App();
new ShopStack(app, 'staging', staging);
new ShopStack(app, 'production', production);
app.synth();
