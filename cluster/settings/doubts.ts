/** Values that are probably mistakes. Releases have accepted them, so they keep their meaning and get a warning. Pure. */
import { isIP } from 'node:net';
import { covers } from '../address-ranges.js';
import { foreignHeartbeat } from './heartbeat.js';
import { repeatedNames } from './postgres.js';
import type { ClusterSettings } from './schema.js';

/** Each has the value, the cause and the fix. */
export function doubtsOf(settings: ClusterSettings): string[] {
  const { allowFrom, roles = {}, heartbeat = '' } = settings;
  return [
    // no error, because all standalone clusters of a folder get the setting
    ...[foreignHeartbeat(settings) ?? []].flat().map((cause) => `heartbeat is ${heartbeat}: ${cause}`),
    ...addressDoubts(allowFrom),
    ...Object.entries(roles).flatMap(([name, role]) => {
      const own = `of role ${JSON.stringify(name)}`;
      return [
        ...addressDoubts(role.allowFrom, name),
        ...repeatedNames(role.settings ?? {}).map(
          ({ name: later, first }) =>
            `settings ${own} has ${first} and ${later}, which are one setting, so only the later value counts; keep one of them`,
        ),
      ];
    }),
  ];
}

/** In bindAddress, 0.0.0.0 and :: mean every address. With a length, as in 0.0.0.0/32, the user has said which is meant. */
export function addressDoubts(ranges: readonly string[] = [], role?: string): string[] {
  const setting = role === undefined ? 'allowFrom' : `allowFrom of role ${JSON.stringify(role)}`;
  return ranges
    .filter((range) => isIP(range) !== 0 && covers(['0.0.0.0', '::'], [range]))
    .map(
      (address) =>
        `${setting} has ${address}, a single address that no client has, so it admits nobody; ` +
        `write ${address}/0 for every IPv${isIP(address)} address, or name the clients' range`,
    );
}
