/** Makes .deb files that have only a control file, on a machine that may lack dpkg. */
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { onTestFinished } from 'vitest';
import { projectDirectory } from '../../base/directories.mjs';

export function debBytes(name: string, { version = '1.0', architecture = 'all' } = {}): Buffer {
  const control = `Package: ${name}\nVersion: ${version}\nArchitecture: ${architecture}\n`;
  const header = `${'./control'.padEnd(124, '\0')}${control.length.toString(8).padStart(11, '0')}`;
  const parts = {
    'debian-binary': '2.0\n',
    'control.tar': header.padEnd(512, '\0') + control.padEnd(1536, '\0'),
    'data.tar': '\0'.repeat(1024),
  };
  const members = Object.entries(parts).map(
    ([part, text]) => `${part.padEnd(48)}${String(text.length).padEnd(10)}\`\n${text}`,
  );
  return Buffer.from(`!<arch>\n${members.join('')}`);
}

export function checksumOf(bytes: Buffer): string {
  return createHash('sha256').update(bytes).digest('hex');
}

/** A file in a directory of its own, until the test ends. @returns its path as a user writes it */
export function keepFile(bytes: Buffer | string): string {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-debs-'));
  onTestFinished(() => {
    rmSync(directory, { recursive: true });
  });
  writeFileSync(join(directory, 'some file.deb'), bytes);
  return relative(projectDirectory, join(directory, 'some file.deb'));
}

/** As keepFile(), with what labels and archives are to say of it. */
export function keepDeb(name: string, { version = '1.0', architecture = 'all' } = {}) {
  const bytes = debBytes(name, { version, architecture });
  const checksum = checksumOf(bytes);
  return {
    path: keepFile(bytes),
    fingerprint: `${name}=${version}@sha256:${checksum}`,
    text: `the .deb file of ${name} ${version} (SHA-256 ${checksum})`,
  };
}
