/** Reads what a .deb file says about itself, without dpkg. The format is described in deb(5). */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { programDirectory } from '../base/directories.mjs';
import { fingerprintOf, packageName } from './package-names.js';

export interface DebFile {
  /** See package-names.ts. */
  readonly fingerprint: string;
  /** As Debian names it, or `all`. */
  readonly architecture: string;
}

/** Its message has the cause and the fix. */
export class DebFileError extends Error {}

const magic = '!<arch>\n';
/** Bytes. */
const sizes = { arHeader: 60, tarBlock: 512, controlArchive: 256 * 2 ** 20 };
/** Milliseconds. */
const decompressDeadline = 60_000;

const damaged = (what: string) => new DebFileError(`the file is damaged (${what}); download or build it again`);

/** @throws DebFileError */
export function readDebFile(bytes: Buffer): DebFile {
  const members = membersOf(bytes);
  const control = members.find(({ name }) => name.startsWith('control.tar'));
  if (control === undefined || !members.some(({ name }) => name.startsWith('data.tar'))) throw cutShort(bytes);
  const text = controlFileIn(decompressed(control));
  // these values become a file name, a label and words of a shell
  const field = (name: string, pattern: RegExp) => {
    const value = new RegExp(`^${name}:[ \\t]*(.*)$`, 'im').exec(text)?.[1]?.trim();
    if (value !== undefined && pattern.test(value)) return value;
    throw damaged(value === undefined ? `it has no field ${name}` : `its field ${name} is ${JSON.stringify(value)}`);
  };
  const checksum = createHash('sha256').update(bytes).digest('hex');
  return {
    fingerprint: fingerprintOf(field('Package', packageName), field('Version', /^[A-Za-z0-9.+~:-]+$/), checksum),
    architecture: field('Architecture', /^[a-z0-9-]+$/),
  };
}

interface Member {
  readonly name: string;
  readonly content: Buffer;
}

/** Of the ar archive. */
function membersOf(bytes: Buffer): Member[] {
  const textAt = (offset: number, length: number) => bytes.toString('latin1', offset, offset + length);
  if (textAt(0, 64).startsWith('version https://git-lfs'))
    throw new DebFileError(
      'the file is only a pointer of Git LFS; run git lfs pull, and in CI let the checkout fetch the files of Git LFS',
    );
  const start = `${magic}debian-binary`;
  if (!start.startsWith(textAt(0, start.length)))
    throw new DebFileError("the file is not a Debian package, and may be a web server's error page; download it again");
  const members: Member[] = [];
  for (let offset = magic.length; offset < bytes.length;) {
    const begin = offset + sizes.arHeader;
    if (begin > bytes.length) throw cutShort(bytes);
    const size = textAt(offset + 48, 10).trim();
    if (!/^\d+$/.test(size) || textAt(offset + 58, 2) !== '`\n') throw damaged(`no part begins at byte ${offset}`);
    const end = begin + Number(size);
    if (end > bytes.length) throw cutShort(bytes);
    members.push({ name: textAt(offset, 16).replace(/\/? *$/, ''), content: bytes.subarray(begin, end) });
    offset = end + (end % 2);
  }
  return members;
}

function cutShort({ length }: Buffer): DebFileError {
  return new DebFileError(`the file is cut short after ${length} bytes; download it again`);
}

function decompressed({ name, content }: Member): Buffer {
  if (name === 'control.tar') return content;
  if (name === 'control.tar.gz') {
    try {
      return gunzipSync(content, { maxOutputLength: sizes.controlArchive });
    } catch (error) {
      throw damaged(`${name}: ${(error as Error).message}`);
    }
  }
  if (name !== 'control.tar.xz' && name !== 'control.tar.zst') throw damaged(`dpkg cannot read its part ${name}`);
  // a construct cannot wait for a promise, and the decoder of xz returns one
  const script = join(programDirectory, 'scripts/lib/decompress.mjs');
  const options = { input: content, maxBuffer: sizes.controlArchive, timeout: decompressDeadline };
  const { status, stdout, stderr, error } = spawnSync(process.execPath, [script, name], options);
  if (status === 0) return stdout;
  if (status === 2) throw damaged(`${name} cannot be decompressed`);
  const cause = /^\w*Error.*/m.exec(String(stderr))?.[0] ?? error?.message ?? `status ${String(status)}`;
  throw new DebFileError(`the decoder of ${name} has failed (${cause}); install the npm packages again`);
}

function controlFileIn(tar: Buffer): string {
  const textAt = (offset: number, length: number) => tar.toString('latin1', offset, offset + length).split('\0')[0];
  for (let offset = 0; offset < tar.length;) {
    const size = Number.parseInt(textAt(offset + 124, 12) ?? '', 8);
    if (!(size >= 0)) break;
    const begin = offset + sizes.tarBlock;
    if (/^(\.\/)?control$/.test(textAt(offset, 100) ?? '')) return tar.toString('utf8', begin, begin + size);
    offset = begin + Math.ceil(size / sizes.tarBlock) * sizes.tarBlock;
  }
  throw damaged('it has no control file');
}
