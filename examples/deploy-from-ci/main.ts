/** A database on three machines, deployed by runners that keep nothing. docs/guide/team.md explains it. */
import { App, HttpBackend, TerraformStack } from 'cdktf';
import { PgraftCluster } from 'pgraft-cluster';

/** Any backend does that locks, and has a login that can only read. This one takes its login from TF_HTTP_*. */
const state = 'https://state.example.com/shop';
const lock = `${state}/lock`;
const hosts = { 1: 'deploy@10.0.0.1', 2: 'deploy@10.0.0.2', 3: 'deploy@10.0.0.3' };
const s3 = { bucket: 'shop-backups', endpoint: 's3.example.com' };
/** The public age keys of those who may restore. */
const recipients = ['age1…'];

const app = new App();
const stack = new TerraformStack(app, 'shop');
new HttpBackend(stack, {
  address: state,
  lockAddress: lock,
  lockMethod: 'POST',
  unlockAddress: lock,
  unlockMethod: 'DELETE',
});
new PgraftCluster(stack, 'shop-db', {
  hosts,
  backup: { s3, recipients },
  protectData: true,
});

app.synth();
