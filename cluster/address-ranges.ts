/** Sets of IPv4 and IPv6 addresses, written as lists of addresses and CIDR ranges. Pure. */
import { isIP } from 'node:net';

export type Ranges = readonly string[];

export const everywhere: Ranges = ['0.0.0.0/0', '::/0'];

/** Both families on one line of numbers: IPv6 begins where no range of IPv4 reaches. */
const ipv6Base = 1n << 128n;

/** From `first` up to, and without, `end`. */
type Span = readonly [first: bigint, end: bigint];

/** Why `text` is no address or range, with the fix; undefined if it is one. */
export function rangeMistake(text: string): string | undefined {
  const [, address = '', length] = /^([^/%]*)(?:\/(0|[1-9]\d{0,2}))?$/.exec(text) ?? [];
  if (isIP(address) === 0) return 'not an address or a CIDR range; write one such as 10.1.2.3, 10.1.0.0/16 or fd00::/8';
  const bits = isIP(address) === 4 ? 32 : 128;
  if (Number(length) > bits) return `the address has ${bits} bits; write /${bits} or less`;
  const [first, end] = spanOf(text);
  if (first - ipv6Base >= 0xffffn << 32n && end - ipv6Base <= 1n << 48n)
    return 'no client has an IPv4-mapped address; write the IPv4 address itself';
  const offset = first % (end - first);
  if (offset === 0n) return undefined;
  return `the range does not begin there; write ${textOf(first - offset, end - first)}, or ${address} for that address alone`;
}

/** The same addresses in the fewest CIDR ranges, sorted. Equal sets have equal lists. */
export function normalized(ranges: Ranges): string[] {
  return without(ranges, []);
}

export function without(ranges: Ranges, removed: Ranges): string[] {
  const holes = merged(removed);
  return merged(ranges).flatMap(([first, end]) => {
    const inside = holes.filter(([from, to]) => from < end && to > first);
    const starts = [first, ...inside.map(([, to]) => to)];
    return starts.flatMap((start, index) => cidrsOf(start, inside[index]?.[0] ?? end));
  });
}

export function common(ranges: Ranges, others: Ranges): string[] {
  return without(ranges, without(everywhere, others));
}

export function covers(ranges: Ranges, others: Ranges): boolean {
  return without(others, ranges).length === 0;
}

/** For messages. */
export function shownRanges(ranges: Ranges): string {
  if (covers(ranges, everywhere)) return 'anywhere';
  return ranges.map((range) => range.replace(range.includes(':') ? /\/128$/ : /\/32$/, '')).join(', ');
}

function merged(ranges: Ranges): Span[] {
  const spans: Span[] = [];
  for (const [first, end] of ranges.map(spanOf).sort(([one], [other]) => (one < other ? -1 : 1))) {
    const last = spans.at(-1);
    if (last === undefined || first > last[1]) spans.push([first, end]);
    else if (end > last[1]) spans[spans.length - 1] = [last[0], end];
  }
  return spans;
}

function spanOf(range: string): Span {
  const [address = '', length] = range.split('/');
  const [first, bits] = address.includes(':') ? [ipv6Base + ipv6Number(address), 128] : [ipv4Number(address), 32];
  return [first, first + (1n << BigInt(bits - Number(length ?? bits)))];
}

function ipv4Number(address: string): bigint {
  return address.split('.').reduce((sum, part) => (sum << 8n) + BigInt(part), 0n);
}

function ipv6Number(address: string): bigint {
  const [head = [], tail = []] = shortest(address)
    .split('::')
    .map((half) => half.split(':').filter((group) => group !== ''));
  const groups = [...head, ...Array<string>(8 - head.length - tail.length).fill('0'), ...tail];
  return groups.reduce((sum, group) => (sum << 16n) + BigInt(`0x${group}`), 0n);
}

/** It also turns a dotted end into groups. */
function shortest(ipv6: string): string {
  return new URL(`http://[${ipv6}]`).hostname.slice(1, -1);
}

function cidrsOf(start: bigint, end: bigint): string[] {
  const ranges: string[] = [];
  let first = start;
  while (first < end) {
    let size = 1n;
    while (first % (2n * size) === 0n && first + 2n * size <= end) size *= 2n;
    ranges.push(textOf(first, size));
    first += size;
  }
  return ranges;
}

function textOf(first: bigint, size: bigint): string {
  const hostBits = size.toString(2).length - 1;
  if (first < ipv6Base) return `${[24n, 16n, 8n, 0n].map((bits) => (first >> bits) & 255n).join('.')}/${32 - hostBits}`;
  const digits = (first - ipv6Base).toString(16).padStart(32, '0');
  return `${shortest(digits.replaceAll(/(.{4})(?!$)/g, '$1:'))}/${128 - hostBits}`;
}
