/** This machine's copies of the client certificates that `url` has named. They can be made again at any time. */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { roleFolder } from '../../cluster/role-credentials.js';
import { clientFiles } from '../../cluster/tls.js';
import { clusterDirectory, writePrivateFile } from '../lib/paths.js';

type ClientIdentity = Readonly<Record<keyof typeof clientFiles, string>>;

const folder = 'clients';

const directoryOf = (prefix: string, role: string) => join(clusterDirectory(prefix), folder, roleFolder(role));

/** @returns their directory, which stays the same after a rotation */
export function writeClientFiles(prefix: string, role: string, { certificate, key }: ClientIdentity): string {
  const directory = directoryOf(prefix, role);
  writePrivateFile(join(directory, clientFiles.key), key);
  writePrivateFile(join(directory, clientFiles.certificate), certificate);
  return directory;
}

/** Keeps a URL working that was printed here. */
export function updateClientFiles(prefix: string, role: string, identity: ClientIdentity): void {
  if (existsSync(directoryOf(prefix, role))) writeClientFiles(prefix, role, identity);
}

/** @param directory the cluster's */
export function removeClientFiles(directory: string): void {
  rmSync(join(directory, folder), { recursive: true, force: true });
}
