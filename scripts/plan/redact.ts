/** Redacts secrets from output, since a plan contains everything that users put in their settings. Pure. */
import { withoutAgeKeys } from '../../base/env-syntax.mjs';

const hidden = '(hidden)';
const secretName = /pass(?:word|wd|phrase)|secret|token|credential|(?:api|access|private|encryption)_?key/i;
/** `name = value` and `name: value`, the value quoted as in postgresql.conf, JSON or a shell, or one word. */
const assignment = new RegExp(
  `([\\w.-]*(?:${secretName.source})[\\w.-]*["']?\\s*[=:]\\s*)("(?:[^"\\\\]|\\\\.)*"|'(?:[^']|'')*'|[^\\s'"]+)`,
  'gi',
);
/** `scheme://user:password@`. */
const credentials = /(\b[a-z][a-z0-9+.-]*:\/\/[^\s:/@]*:)[^\s/@]+(?=@)/gi;

/** A setting's value, redacted if it looks secret. */
export function shownValue(name: string, value: string): string {
  const isKey = /[._]key$/i.test(name) || value.includes('PRIVATE KEY-----');
  return isKey || secretName.test(name) ? hidden : withoutAgeKeys(withoutCredentials(value));
}

/** Redacts anything in `text` that looks like a credential. */
export function withoutCredentials(text: string): string {
  return text.replaceAll(credentials, `$1${hidden}`).replaceAll(assignment, `$1${hidden}`);
}

/** The start of Terraform's lines about a resource. A resource that is called `credentials` assigns no secret there. */
const resourceAction =
  /^\S+: (?:Creating|Modifying|Destroying|Refreshing|Reading|Still|Provisioning|Creation|Modifications|Destruction|Read)\b/;

/** A line of Terraform's output as a log file may keep it. */
export function logLine(line: string, secrets: readonly string[]): string {
  const text = withoutSecrets(line, secrets);
  const [action = ''] = resourceAction.exec(text) ?? [];
  return `${action}${withoutAgeKeys(withoutCredentials(text.slice(action.length)))}`;
}

/** Redacts every occurrence of `secrets` in `text`. */
export function withoutSecrets(text: string, secrets: readonly string[]): string {
  return secrets.filter((secret) => secret !== '').reduce((rest, secret) => rest.replaceAll(secret, hidden), text);
}
