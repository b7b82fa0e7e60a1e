/** The setting `subnet`. Pure. */
import { BlockList, isIP } from 'node:net';
import * as z from 'zod';

/** Docker chooses the range. It undoes the value of an earlier source, as a restored copy has to. */
export const anySubnet = 'auto';

const fix = 'write a range that none of your networks has, such as 172.30.7.0/24';
/** Nine servers, their companions and some containers of the user's. */
const longestPrefix = 27;

export const subnetSetting = z
  .string({ error: `not text; ${fix}` })
  .superRefine((text, context) => {
    const cause = text === anySubnet ? undefined : subnetMistake(text);
    if (cause !== undefined) context.addIssue({ code: 'custom', message: cause });
  })
  .transform((text) => (text === anySubnet ? undefined : text))
  .optional();

function subnetMistake(text: string): string | undefined {
  const [, address = '', length = ''] = /^(.*)\/([1-9]\d?)$/.exec(text) ?? [];
  if (isIP(address) !== 4 || Number(length) > 32) return `not an IPv4 range; ${fix}`;
  if (Number(length) > longestPrefix) return `too small for the containers; choose /${longestPrefix} or a wider range`;
  const number = address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0);
  const first = number - (number % 2 ** (32 - Number(length)));
  if (first === number) return undefined;
  return `the range does not begin there; write ${[24, 16, 8, 0].map((bits) => (first >>> bits) & 255).join('.')}/${length}`;
}

/** @param range such as 10.0.0.0/8 */
export function isInRange(address: string, range: string): boolean {
  const [first = '', length] = range.split('/');
  const list = new BlockList();
  list.addSubnet(first, Number(length));
  return list.check(address);
}
