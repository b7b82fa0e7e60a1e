/** The setting `hosts`. Pure. */
import { isIP } from 'node:net';
import * as z from 'zod';
import { optionalFields, sshTarget, type Hosts } from '../hosts.js';
import { maximumNodes } from '../topology.js';
import { isDnsName, objectLike } from './types.js';

const isIPv4 = (text: string) => isIP(text) === 4;

const sshMistake = 'not [user@]host[:port]; write it as for ssh, such as root@10.0.0.1';
const addressMistake =
  "not an IPv4 address; write the machine's address in the network of the others, such as 10.0.0.1";
const nameMistake = 'not a DNS name; write it without scheme, port and wildcard, such as db1.example.com';
const zoneMistake =
  'not the name of a zone; begin with a letter, and use up to 63 letters, digits, dots, hyphens and underscores, such as zone-1';

/** A number would be the id of a server in `preferredPrimary`. */
export const zoneName = /^[A-Za-z][\w.-]{0,62}$/;

/** The long form of a machine. The interface `PgraftHost` is generated from it. */
export const hostSettings = objectLike('"root@10.0.0.1", or {"ssh": "root@db1", "address": "10.0.0.1"}', {
  ssh: z
    .string({ error: sshMistake })
    .refine((text) => sshTarget(text) !== undefined, { error: sshMistake })
    .describe('`[user@]host[:port]`. Keys, host keys and jump hosts come from your own SSH configuration'),
  address: z.string({ error: addressMistake }).refine(isIPv4, { error: addressMistake }).optional().meta({
    description: 'The IPv4 address that the server listens on. The other machines and the clients must reach it',
    propDefault: 'the host of `ssh`, if that is an IPv4 address',
  }),
  name: z
    .string({ error: nameMistake })
    .refine(isDnsName, { error: nameMistake })
    .transform((text) => text.toLowerCase())
    .optional()
    .meta({
      description:
        'A DNS name that leads clients to the machine. URLs and certificates use it, and a replacement can take it over',
      propDefault: 'clients use `address`',
    }),
  zone: z.string({ error: zoneMistake }).regex(zoneName, { error: zoneMistake }).optional().meta({
    description:
      'What may fail together with the machine, such as `eu-west-1a`. Give every machine a zone, or none. The review and the status then say which zones may fail',
    propDefault: 'none',
  }),
  state: z
    .enum(['leaving', 'lost'], { error: 'no such state; choose leaving or lost, or leave it out' })
    .optional()
    .meta({
      title: "'leaving' | 'lost'",
      description:
        '`leaving` removes the server and its data from a machine that answers. `lost` gives up a dead machine without asking it. Delete the line of a leaving machine after that deploy, and that of a lost one once it is wiped or gone for good',
      propDefault: 'the machine has a server',
    }),
}).meta({ title: 'PgraftHost', description: 'A machine with Docker and sshd' });

type Report = (message: string, path?: readonly PropertyKey[]) => void;

export const hostsSettings = z
  .record(z.string(), z.unknown(), {
    error: 'not machines by id; write {"1": "root@10.0.0.1", "2": …}, or in a variable root@10.0.0.1 root@10.0.0.2 …',
  })
  .transform((given, context): Hosts => {
    const mistakes: { message: string; path: PropertyKey[] }[] = [];
    const report: Report = (message, path = []) => mistakes.push({ message, path: [...path] });
    const entries = Object.entries(given).flatMap(([id, value]) => {
      const host = checkedHost(id, value, (message, path = []) => {
        report(message, [id, ...path]);
      });
      return host === undefined ? [] : [[id, host] as const];
    });
    if (Object.keys(given).length === 0) report('no machine; name one at least, or leave hosts out');
    reportDuplicates(entries, report);
    reportSharedNames(entries, report);
    reportZones(entries, report);
    for (const mistake of mistakes) context.addIssue({ code: 'custom', ...mistake });
    return mistakes.length > 0 ? z.NEVER : Object.fromEntries(entries);
  })
  .optional();

function checkedHost(id: string, value: unknown, report: Report): Hosts[string] | undefined {
  if (!/^[1-9]\d*$/.test(id) || Number(id) > maximumNodes) {
    report(`${id} is not the id of a server; choose a key from 1 to ${maximumNodes}`);
    return undefined;
  }
  const isShort = typeof value === 'string';
  const { data, error } = hostSettings.safeParse(isShort ? { ssh: value } : value);
  for (const { message, path } of error?.issues ?? []) report(message, isShort ? [] : path);
  if (data === undefined) return undefined;
  const { ssh, address = sshTarget(ssh)?.host ?? '' } = data;
  const example = `{"ssh": "${ssh}", "address": "10.0.0.${id}"}`;
  if (!isIPv4(address)) report(`${address} is a name, and servers need an IPv4 address; write ${example}`);
  else if (!isReachable(address)) report(`no other machine reaches it at ${address}; write ${example}`);
  else return { ssh, address, ...optionalFields(data) };
  return undefined;
}

/** Not "this host", loopback, multicast or broadcast. */
function isReachable(address: string): boolean {
  const first = Number(address.split('.')[0]);
  return first !== 0 && first !== 127 && first < 224;
}

/** A lost machine is never asked, so its replacement may have its address. */
function reportDuplicates(entries: readonly (readonly [string, Hosts[string]])[], report: Report): void {
  const asked = entries.filter(([, { state }]) => state !== 'lost');
  asked.forEach(([id, host], index) => {
    for (const key of ['address', 'ssh'] as const) {
      const [twin] = asked.slice(0, index).find(([, other]) => other[key] === host[key]) ?? [];
      if (twin === undefined) continue;
      report(`${host[key]} is given twice, also for machine ${twin}; each server needs a machine of its own`, [id]);
      return;
    }
  });
}

/** The URL would lack one of the two servers. A machine that goes leaves its name to its replacement. */
function reportSharedNames(entries: readonly (readonly [string, Hosts[string]])[], report: Report): void {
  const named = entries.filter(([, { name, state }]) => name !== undefined && state === undefined);
  named.forEach(([id, { name }], index) => {
    const [twin] = named.slice(0, index).find(([, other]) => other.name === name) ?? [];
    if (twin !== undefined)
      report(`machine ${twin} has that name too; choose another one, or mark that machine leaving or lost`, [
        id,
        'name',
      ]);
  });
}

/** A machine without a zone, or a zone that is spelled in two ways, would make the answer to "may it fail?" wrong. */
function reportZones(entries: readonly (readonly [string, Hosts[string]])[], report: Report): void {
  const asked = entries.filter(([, { state }]) => state !== 'lost');
  const [zoned] = asked.find(([, { zone }]) => zone !== undefined) ?? [];
  if (zoned === undefined) return;
  for (const [id, { zone }] of asked) {
    const [twin, first] = asked.find(([, other]) => other.zone?.toLowerCase() === zone?.toLowerCase()) ?? [];
    if (zone === undefined) report(`it has no zone, and machine ${zoned} has one; give each a zone, or none`, [id]);
    else if (first?.zone !== zone)
      report(`machine ${String(twin)} has the zone ${String(first?.zone)}; write the two alike`, [id, 'zone']);
  }
}
