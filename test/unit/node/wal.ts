/** Files as PostgreSQL 17 has them: pg_control, and segments of WAL with records of any length. */
import { createHash } from 'node:crypto';

const pageSize = 8192;
export const megabyte = 1024 * 1024;

const table = Uint32Array.from({ length: 256 }, (_, index) => {
  let value = index;
  for (let bit = 0; bit < 8; bit++) value = (value >>> 1) ^ (value & 1 ? 0x82f63b78 : 0);
  return value;
});

/** PostgreSQL's checksum (Castagnoli). */
function crc32c(...parts: readonly Buffer[]): number {
  let check = 0xffffffff;
  for (const byte of Buffer.concat(parts)) check = (table[(check ^ byte) & 0xff] ?? 0) ^ (check >>> 8);
  return ~check >>> 0;
}

/** `16/B374D848` as a number. */
export function lsn(text: string): number {
  const [high = '0', low = '0'] = text.split('/');
  return parseInt(high, 16) * 2 ** 32 + parseInt(low, 16);
}

/** @param timelines those of the newest checkpoint, and of the position that recovery has to reach, which is `recovery` */
export function controlFile(
  segment = megabyte,
  timelines: readonly [number, number] = [0, 0],
  recovery = '0/0',
  { redo = '0/0', state = 0 } = {},
): Buffer {
  const file = Buffer.alloc(pageSize);
  file.writeBigUInt64LE(7710813957713891434n, 0);
  file.writeUInt32LE(1700, 8);
  file.writeUInt32LE(state, 16);
  file.writeBigUInt64LE(BigInt(lsn(redo)), 40);
  file.writeUInt32LE(timelines[0], 48);
  file.writeBigUInt64LE(BigInt(lsn(recovery)), 136);
  file.writeUInt32LE(timelines[1], 144);
  file.writeUInt32LE(segment, 228);
  file.writeUInt32LE(crc32c(file.subarray(0, 288)), 288);
  return file;
}

export interface WalRecord {
  /** Bytes with the header, 24 or more. */
  readonly size: number;
  /** The rest of its segment stays empty. */
  readonly isSwitch?: boolean;
}

/**
 * WAL of one timeline.
 *
 * @param begin where the first record begins: a multiple of 8, at the beginning of a page or behind its header
 * @returns segments by name, and where each record begins and ends
 */
export function writeWal(
  begin: string,
  records: readonly WalRecord[],
  { timeline = 1, segment = megabyte }: { timeline?: number; segment?: number } = {},
): { readonly files: Record<string, Buffer>; readonly begins: readonly number[]; readonly end: number } {
  const pages = new Map<number, Buffer>();
  let at = lsn(begin);
  let previous = 0;
  const begins: number[] = [];

  const pageOf = (position: number, rest: number): Buffer => {
    const start = position - (position % pageSize);
    const present = pages.get(start);
    if (present !== undefined) return present;
    const page = Buffer.alloc(pageSize);
    const first = start % segment === 0;
    page.writeUInt16LE(0xd116, 0);
    page.writeUInt16LE((first ? 2 : 0) | (rest > 0 ? 1 : 0), 2);
    page.writeUInt32LE(timeline, 4);
    page.writeBigUInt64LE(BigInt(start), 8);
    page.writeUInt32LE(rest, 16);
    pages.set(start, page);
    return page;
  };
  const headerAt = (start: number) => (start % segment === 0 ? 40 : 24);
  const put = (bytes: Buffer) => {
    for (let done = 0; done < bytes.length;) {
      if (at % pageSize === 0) {
        pageOf(at, bytes.length - done);
        at += headerAt(at);
      }
      const n = Math.min(bytes.length - done, pageSize - (at % pageSize));
      bytes.copy(pageOf(at, 0), at % pageSize, done, done + n);
      done += n;
      at += n;
    }
    at = Math.ceil(at / 8) * 8;
  };

  // what is before the first record in its segment is the end of a long one
  const before = [];
  for (let page = at - (at % segment); page < at; page += pageSize) before.push(page);
  for (const [index, page] of before.entries()) {
    const rests = before.slice(index).map((start) => Math.min(at - start, pageSize) - headerAt(start));
    pageOf(
      page,
      rests.reduce((sum, rest) => sum + rest, 0),
    );
  }
  for (const { size, isSwitch = false } of records) {
    if (at % pageSize === 0) {
      pageOf(at, 0);
      at += headerAt(at);
    }
    begins.push(at);
    const record = createHash('shake256', { outputLength: size }).update(String(at)).digest();
    record.writeUInt32LE(size, 0);
    record.writeBigUInt64LE(BigInt(previous), 8);
    record[16] = isSwitch ? 0x40 : 0x10;
    record[17] = isSwitch ? 0 : 10;
    record.writeUInt32LE(crc32c(record.subarray(24), record.subarray(0, 20)), 20);
    previous = at;
    put(record);
    if (isSwitch) at = Math.ceil(at / segment) * segment;
  }
  return { files: segmentsOf(pages, timeline, segment), begins, end: at };
}

function segmentsOf(pages: ReadonlyMap<number, Buffer>, timeline: number, size: number): Record<string, Buffer> {
  const files: Record<string, Buffer> = {};
  for (const [start, page] of pages) {
    const name = segmentName(timeline, start, size);
    files[name] ??= Buffer.alloc(size);
    page.copy(files[name], start % size);
  }
  return files;
}

export function segmentName(timeline: number, position: number, size = megabyte): string {
  const number = Math.floor(position / size);
  const share = 2 ** 32 / size;
  const digits = (value: number) => value.toString(16).toUpperCase().padStart(8, '0');
  return `${digits(timeline)}${digits(Math.floor(number / share))}${digits(number % share)}`;
}
