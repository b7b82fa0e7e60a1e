/** The text of a client's statement, as it may be shown. Pure. */
import { hidden, withoutKeysAndLogins } from '../../base/redact.mjs';
import { terminalLine } from '../lib/terminal-text.js';

const longest = 300;

/** PostgreSQL cuts a long statement off, so the end of the text also ends each of these. */
const token = new RegExp(
  [
    /"[^"]*(?:"|$)/,
    /--[^\n\r]*/,
    // comments can be nested
    /\/\*(?:(?:(?!\/\*)[^])*?\*\/|[^]*)/,
    // Whether a backslash escapes a quote depends on the session's settings, so such a string takes the rest of the text.
    /'(?:[^'\\]|''|\\(?!'))*(?:'|[^]*)/,
    /(?<tag>\$(?:[A-Za-z_\u0080-\uffff][\w\u0080-\uffff]*)?\$)(?:[^]*?\k<tag>|[^]*)/,
    // a name may contain $
    /[A-Za-z_\u0080-\uffff][\w$\u0080-\uffff]*/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'g',
);

/** One line without strings and comments, because any of them may be a password or a person's data. */
export function shownStatement(text: string): string {
  const masked = text.replaceAll(token, (found) => {
    if (/^(--|\/\*)/.test(found)) return ' ';
    return /^['$]/.test(found) ? "'…'" : found;
  });
  // the mistake of a password in double quotes stays visible as the last statement of its failed transaction
  const safe = withoutKeysAndLogins(masked.replaceAll(/(\bpassword\s+)"[^"]*"?/gi, `$1${hidden}`));
  return shortened(terminalLine(safe.replaceAll(/\s+/g, ' ').trim()), longest);
}

export function shortened(text: string, length: number): string {
  return text.length <= length ? text : `${text.slice(0, length - 1).replace(/[\ud800-\udbff]$/, '')}…`;
}
