/**
 * `node decompress.mjs <name>` decompresses standard input as xz or zstd, by the ending of the name. Node.js 20 knows
 * neither. The status is 2 if the input is damaged.
 */
import { Blob } from 'node:buffer';
import { buffer } from 'node:stream/consumers';
import { decompress } from 'fzstd';
import xz from 'xz-decompress';

const input = await buffer(process.stdin);
try {
  const isXz = process.argv[2]?.endsWith('.xz') === true;
  process.stdout.write(isXz ? await buffer(new xz.XzReadableStream(new Blob([input]).stream())) : decompress(input));
} catch {
  process.exitCode = 2;
}
