/** Writes the few types of ASN.1 that a certificate has (X.690). Pure. */

export const tags = {
  boolean: 0x01,
  integer: 0x02,
  bits: 0x03,
  octets: 0x04,
  identifier: 0x06,
  utf8: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
  /** Plus the field's number. */
  implicit: 0x80,
  explicit: 0xa0,
} as const;

/** @param parts its content, of less than 64 KiB */
export function der(tag: number, ...parts: readonly (Buffer | string | readonly number[])[]): Buffer {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part)));
  const { length } = content;
  const size = length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from([tag, ...size]), content]);
}

export const sequence = (...parts: readonly Buffer[]) => der(tags.sequence, ...parts);

/** @param dotted such as 2.5.4.3 */
export function objectIdentifier(dotted: string): Buffer {
  const [first = 0, second = 0, ...rest] = dotted.split('.').map(Number);
  const base128 = (value: number, more = 0): number[] => [
    ...(value < 0x80 ? [] : base128(value >> 7, 0x80)),
    (value & 0x7f) | more,
  ];
  return der(
    tags.identifier,
    [first * 40 + second, ...rest].flatMap((value) => base128(value)),
  );
}
