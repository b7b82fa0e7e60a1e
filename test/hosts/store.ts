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
  const server = ['sh', '-c', 'echo $$ >pid; exec "$@"', 'sh', await ensureRclone(), ...serveArguments];
  const start = ['sh', '-c', 'exec setsid -f "$@" </dev/null >log 2>&1', 'sh', ...server];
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

/** Runs `work` while the store accepts connections and answers nothing. */
export async function whileStoreHangs<T>(rig: Rig, work: () => Promise<T>): Promise<T> {
  const cwd = join(rig.directory, 'store');
  const signal = async (name: string) =>
    rig.network.operator.run(['sh', '-c', `kill -${name} "$(cat pid)"`], ['pid'], { cwd });
  await signal('STOP');
  return work().finally(async () => signal('CONT'));
}
