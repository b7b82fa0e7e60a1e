/**
 * Hides secrets in what is printed or logged. withoutKeysAndLogins(), withoutCredentials() and shownValue() each include
 * the one before, and hide more secrets at the price of more harmless text. Pure.
 */

export const hidden = '(hidden)';

/** `pass` must end a word, and "did not pass:" assigns nothing. */
export const secretName =
  /pass(?:word|wd|phrase)|(?<!by)pass(?![a-z])(?!(?<=[a-z] pass):)|pwd|_pw\b|secret|token|credential|authorization|(?:api|access|private|encryption|s3|age)[_-]?key|heartbeat_url/i;

/** If the key has no end, as much as may be Base64 in lines. */
const pemKey =
  /-----BEGIN [A-Z\d ]*PRIVATE KEY-----(?:(?:(?!-----BEGIN)[^])*?-----END [A-Z\d ]*PRIVATE KEY-----|(?:[\w+/=\s]|\\+[nr])*)/g;
/** The Base64 of a whole PEM file, as CI services often store it. */
const encodedPem = /LS0tLS1CRUdJTi[\w+/=]{20,}/g;
const ageKey = /(AGE-SECRET-KEY-)[\w-]{2,}/gi;
/**
 * Up to the last `@`, because people do not encode a password's `/` and `@`. An image's digest is no login. Without the
 * limit, a long text with many colons and no space would take quadratic time.
 */
const password = String.raw`(?:[^\s"\\]|\\.){1,4096}(?=@(?!sha256:))`;
const urlPassword = new RegExp(String.raw`(:\/\/[^\s:/"]*:)${password}`, 'g');
/** Over HTTP, a login without a password is a token. */
const urlToken = /(https?:\/\/)[^\s:/@"]+(?=@)/gi;
const urlParameter = new RegExp(
  String.raw`([?&](?:[\w.-]{0,40}(?:${secretName.source}|sig|signature)|key|auth)=)[^\s&"'\\]+`,
  'gi',
);

/**
 * Hides what is a secret by its form alone: private keys, and the logins of URLs. It spares the words of a sentence, so
 * every error message goes through it.
 *
 * @param {string} text
 */
export function withoutKeysAndLogins(text) {
  return text
    .replaceAll(pemKey, hidden)
    .replaceAll(encodedPem, hidden)
    .replaceAll(ageKey, '$1…')
    .replaceAll(urlPassword, `$1${hidden}`)
    .replaceAll(urlToken, `$1${hidden}`)
    .replaceAll(urlParameter, `$1${hidden}`);
}

const quoted = /"(?:[^"\\\n]|\\.)*"/.source;
/** The forms of a value. Where a quote is not closed, the value takes the rest of the line. */
const valueForms = [
  /"(?:[^"\\\n]|\\.)*"?/,
  /'(?:[^'\n]|'')*'?/,
  /\\"(?:[^"\\\n]|\\\\\\"|\\[^"])*(?:\\")?/, // in JSON that is itself within a string
  /(?:(?:bearer|basic) +)?[^\s'"]+/,
].map(({ source }) => source);

/**
 * Makes a function that hides the value in `name = value` and `name: value`, as postgresql.conf, JSON, a shell and a plan
 * write them. In a plan, an arrow and the new value may follow.
 *
 * @param {string} endOfName a regular expression
 * @returns {(text: string) => string}
 */
export function hiderOf(endOfName) {
  const name = String.raw`(?<![\w.-])[\w.-]*${endOfName}`;
  // "NAME=two words", as in a container's environment
  const withinQuotes = new RegExp(String.raw`("${name}=)(?!\\")(?:[^"\\\n]|\\.)+|('${name}=)(?!')[^'\n]+`, 'gi');
  const placeholder = String.raw`\((?:sensitive value|known after apply)\)`;
  const assignment = new RegExp(
    String.raw`(${name}\\?["']?\s*(?:=>|[=:])\s*)(?!${placeholder})(?:${valueForms.join('|')})(?: -> ${quoted})?`,
    'gi',
  );
  return (text) => text.replaceAll(withinQuotes, `$1$2${hidden}`).replaceAll(assignment, `$1${hidden}`);
}

const withoutAssigned = hiderOf(String.raw`(?:${secretName.source})[\w.-]*`);

/**
 * Also hides what is assigned to a name such as DB_PASSWORD. For the text of a plan, and for what other programs say.
 *
 * @param {string} text
 */
export function withoutCredentials(text) {
  return withoutAssigned(withoutKeysAndLogins(text));
}

/** `user:password@host`. The port of one SSH target before the next target is no password. */
const bareLogin = new RegExp(String.raw`((?<![\w.@+/:-])[\w.@+-]{2,}:)(?!\/\/|\d{1,5},)${password}`, 'g');
/** In a value that is one login, the password may have spaces and quotes. */
const wholeLogin = /^((?:[a-z][a-z\d+.-]*:\/\/)?[\w.+-]{2,}:)(?!\/\/|\d{1,5}[\s,])[^]+(?=@(?!sha256:))/i;
const withoutAssignedKeys = hiderOf(String.raw`(?<![a-z\d])key`);

/** Hides a login that has no scheme before it. @param {string} text */
export function withoutBareLogins(text) {
  return text.replaceAll(bareLogin, `$1${hidden}`);
}

/**
 * A value that the user gave, as a message or a review may repeat it. Call it before the value is quoted or shortened,
 * because that would hide where a secret ends.
 *
 * @param {string} name that of the setting or key; may be empty
 * @param {string} value
 */
export function shownValue(name, value) {
  const isKey = /(?:^|[._])key$/i.test(name) || value.includes('PRIVATE KEY-----');
  if (isKey || secretName.test(name)) return hidden;
  return withoutAssignedKeys(withoutBareLogins(withoutCredentials(value.replace(wholeLogin, `$1${hidden}`))));
}

/** As shownValue(), for a value of any type. @param {string} name @param {unknown} value @returns {string} */
export function shownJson(name, value) {
  /** @param {string} key @param {unknown} inner @returns {unknown} */
  const shown = (key, inner) => {
    if (Array.isArray(inner)) return inner.map((item) => shown(key, item));
    if (typeof inner !== 'string' && typeof inner !== 'number') return inner;
    const text = shownValue(key, String(inner));
    return text === String(inner) ? inner : text;
  };
  return JSON.stringify(value, (key, inner) => shown(key === '' ? name : key, inner));
}

/** As shownValue(), for an argument of any length. @param {string} text */
export function shownArgument(text) {
  const shown = shownValue('', text);
  return shown.length <= 63 ? shown : `${shown.slice(0, 63)}…`;
}
