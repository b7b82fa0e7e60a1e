/** Reads the old server's URL. Pure. */
import { shownName } from '../../../cluster/catalog.js';
import { addressOf } from '../../../cluster/endpoints.js';
import { cut } from '../../lib/command-line.js';
import { orUndefined, UserError } from '../../lib/errors.js';
import { terminalLine } from '../../lib/terminal-text.js';
import type { OldAddress } from './types.js';

/** The parameters of libpq that a URL may have, with their variables. */
export const parameterVariables: Readonly<Record<string, string>> = {
  sslmode: 'PGSSLMODE',
  sslrootcert: 'PGSSLROOTCERT',
  sslcert: 'PGSSLCERT',
  sslkey: 'PGSSLKEY',
  sslcrl: 'PGSSLCRL',
  sslnegotiation: 'PGSSLNEGOTIATION',
  channel_binding: 'PGCHANNELBINDING',
  connect_timeout: 'PGCONNECT_TIMEOUT',
};

/** Whether the parameter's value is a file on the user's computer. */
export function namesFile(name: string, value: string): boolean {
  return ['sslcert', 'sslkey', 'sslcrl'].includes(name) || (name === 'sslrootcert' && value !== 'system');
}

const example = 'postgresql://postgres@old.example.com:5432/shop';

/** No error repeats the URL, because a malformed one may have a password anywhere. @throws UserError */
export function parseAddress(text: string): OldAddress {
  const refusal = (cause: string) => new UserError(`the old server's URL ${cause}; write it as ${example}`);
  if (/^[^/]*\/\/[^/]*:.*@|(^|[?&\s])(ssl)?password\s*=/s.test(text))
    throw new UserError(
      "the old server's URL has a password, which every user of this computer could read in the process list; " +
        'leave it out, and type it when you are asked, or put it into the variable PGPASSWORD',
    );
  if (!/^postgres(ql)?:\/\//.test(text)) throw refusal('does not begin with postgresql://');
  if (/^[^/]*\/\/[^/?]*,/.test(text)) throw refusal('names several servers, and must name only the primary');
  // URL would drop line breaks and all that follows a #
  const url = /[\p{Cc}#]/u.test(text) ? undefined : orUndefined(() => new URL(text));
  const decoded = (part: string) => {
    const value = orUndefined(() => decodeURIComponent(part));
    if (value === undefined || value.includes('\0')) throw refusal('has a % that begins no valid escape');
    return value;
  };
  if (url === undefined || url.port === '0') throw refusal('has no valid host and port, or an unescaped character');
  const host = decoded(url.hostname).replace(/^\[(.*)\]$/, '$1');
  if (!/^[\w.:-]+$/.test(host)) throw refusal('names no host that can be reached over TCP');
  const database = decoded(url.pathname.slice(1));
  if (database === '') throw refusal('names no database');
  const pairs = url.search.slice(1).split('&').filter(Boolean);
  const parameters = pairs.map((pair) => {
    const [name = '', ...rest] = pair.split('=').map(decoded);
    const value = rest.join('=');
    if (Object.hasOwn(parameterVariables, name) && value !== '') return [name, value] as const;
    const known = Object.keys(parameterVariables).join(', ');
    throw new UserError(
      `the old server's URL has the parameter "${terminalLine(cut(name))}", which is empty or not supported; the supported ones are ${known}`,
    );
  });
  const user = decoded(url.username) || 'postgres';
  return { host, port: Number(url.port || 5432), user, database, parameters: Object.fromEntries(parameters) };
}

/** The old database as messages name it. */
export function oldText(address: OldAddress): string {
  return `database ${shownName(address.database)} at ${serverText(address)}`;
}

/** The old server as messages name it. */
export function serverText(address: OldAddress): string {
  return addressOf(address);
}
