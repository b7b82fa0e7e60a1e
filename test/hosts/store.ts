/** An S3 store at the operator's address of a rig. It ends with the rig. */
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { eventually } from '../support/eventually.js';
import { ensureRclone, issueStoreCertificate, serveArguments, serving } from '../support/s3-store.js';
import type { Rig } from './rig.js';
import { operatorAddress } from './rig/network.js';

export const storePort = 9443;

/** The private key of the backups' recipient, without which a new cluster on machines is refused. */
const storeIdentity = await generateIdentity();

/** @returns the setting `backup`; its keys are `storeKeys` */
export async function openStore(rig: Rig): Promise<Readonly<Record<string, unknown>>> {
  const directory = join(rig.directory, 'store');
  mkdirSync(join(directory, 'data', 'backups'), { recursive: true });
  await issueStoreCertificate(directory, operatorAddress);
  const start = ['sh', '-c', 'exec setsid -f "$@" </dev/null >log 2>&1', 'sh', await ensureRclone(), ...serveArguments];
  await rig.network.operator.run(start, ['pid'], { cwd: directory });
  const log = () => readFileSync(join(directory, 'log'), 'utf8');
  await eventually('the store to listen', log, (text) => text.includes(serving), 30_000);
  const s3 = {
    bucket: 'backups',
    endpoint: `${operatorAddress}:${storePort}`,
    certificate: join(directory, 'store.pem'),
  };
  return { schedule: 'never', s3, recipients: [await identityToRecipient(storeIdentity)] };
}
