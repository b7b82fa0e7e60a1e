/**
 * Parses .env files, in shell syntax and its common variations. Node's own parser drops lines silently, and a dropped
 * line may be the name of the cluster.
 */

/**
 * @typedef {object} EnvText
 * @property {Record<string, string>} values by name, PGRAFT_* names in upper case
 * @property {string[]} mistakes one message per invalid line
 */

/** A colon counts where a blank follows it, as in YAML. */
const assignment = /^\s*(?:export\s+)?(?!pgraft[.-])([A-Za-z_][A-Za-z0-9_.-]*)\s*(?:=|:(?=\s))[ \t]*/i;
const nothing = /^\s*(?:#.*|export\s+[A-Za-z_]\w*\s*)?$/;
const comment = /^\s*(?:#.*)?$/;

/** @param {string} text @returns {EnvText} */
export function parseEnvText(text) {
  /** @type {EnvText} */
  const found = { values: {}, mistakes: [] };
  const lines = text.split(/\r?\n/);
  for (let at = 0; at < lines.length; at += 1) {
    const line = lines[at] ?? '';
    const [start = '', written] = assignment.exec(line) ?? [];
    if (written === undefined) {
      if (!nothing.test(line))
        found.mistakes.push(`line ${at + 1}${ownName(line)}: no NAME=value; correct or remove it`);
      continue;
    }
    // No other program uses this prefix, so the case can be ignored.
    const name = /^pgraft_/i.test(written) ? written.toUpperCase() : written;
    const rest = line.slice(start.length);
    const quote = /^["'`]/.exec(rest)?.[0];
    if (quote === undefined) {
      found.values[name] = rest.replace(/\s+#.*$/, '').trim();
      continue;
    }
    // a value in quotes may have several lines
    const quoted = readQuoted([rest.slice(1), ...lines.slice(at + 1)].join('\n'), quote);
    if (quoted === undefined) {
      found.mistakes.push(`line ${at + 1}, ${name}: no ${quote} ends the value; add it`);
      continue;
    }
    const [behind = ''] = quoted.rest.split('\n');
    if (!comment.test(behind)) {
      found.mistakes.push(
        `line ${at + 1}, ${name}: more text follows the closing ${quote}; put the whole value in '…'`,
      );
    }
    found.values[name] = quoted.value;
    at += quoted.lines;
  }
  return found;
}

/**
 * Read up to the closing quote. In double quotes, a backslash escapes a quote, backslash or dollar as in a shell, and
 * \n is a newline.
 *
 * @param {string} text after the opening quote
 * @param {string} quote
 */
function readQuoted(text, quote) {
  let value = '';
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at] ?? '';
    const next = text[at + 1] ?? '';
    if (character === quote)
      return { value, rest: text.slice(at + 1), lines: text.slice(0, at).split('\n').length - 1 };
    if (quote === '"' && character === '\\' && /["\\$`n]/.test(next)) {
      value += next === 'n' ? '\n' : next;
      at += 1;
    } else value += character;
  }
  return undefined;
}

/**
 * A message never repeats a line, which may be any program's secret, or a part of one.
 *
 * @param {string} line
 */
function ownName(line) {
  const name = /^\s*(?:export\s+)?(pgraft[\w.-]{0,40})/i.exec(line)?.[1];
  return name === undefined ? '' : `, ${name}`;
}
