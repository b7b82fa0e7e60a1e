/** Redacts secrets from output, since a plan contains everything that users put in their settings. Pure. */
import { withoutAgeKeys } from '../../base/env-syntax.mjs';

const hidden = '(hidden)';
const secretName = /pass(?:word|wd|phrase)|secret|token|credential|(?:api|access|private|encryption)_?key/i;
const quoted = /"(?:[^"\\]|\\.)*"/.source;
const assignment = assignmentTo(`(?:${secretName.source})[\\w.-]*`);
const keyAssignment = assignmentTo('[._]key');
/** `scheme://user:password@`. */
const credentials = /(\b[a-z][a-z0-9+.-]*:\/\/[^\s:/@]*:)[^\s/@]+(?=@)/gi;

/**
 * `name = value` and `name: value`, the value quoted as in postgresql.conf, JSON or a shell, or one word. In a plan, an
 * arrow and the new value may follow.
 */
function assignmentTo(endOfName: string): RegExp {
  return new RegExp(
    `([\\w.-]*${endOfName}["']?\\s*[=:]\\s*)(?:${quoted}|'(?:[^']|'')*'|[^\\s'"]+)(?: -> ${quoted})?`,
    'gi',
  );
}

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

const keyBoundary = /-----(BEGIN|END) [A-Z\d ]*PRIVATE KEY-----/g;
/** As much of a PEM private key as its first line has. */
const keyStart = /-----BEGIN [A-Z\d ]*PRIVATE KEY-----.*?(?:PRIVATE KEY-----|$)/g;
/** Only Base64, because other lines may come in between, and the key's end may never come. Its last line may be short. */
const keyBody = /[A-Za-z\d+/=]{20,}|(?<=^[\s+-]*|-exec\): +)[A-Za-z\d+/=]+$/g;

/** Gives each line of Terraform's output as a log file may keep it. It needs them in order, as a value may span lines. */
export function logRedactor(): (line: string, secrets: readonly string[]) => string {
  let isInKey = false;
  let isInSecretText = false;
  return (line, secrets) => {
    isInSecretText &&= !/^\s*EOT\b/.test(line);
    if (isInSecretText) return hidden;
    const known = withoutSecrets(line, secrets).replaceAll(keyStart, hidden);
    const text = isInKey ? known.replaceAll(keyBody, hidden) : known;
    for (const [, boundary] of line.matchAll(keyBoundary)) isInKey = boundary === 'BEGIN';
    const [action = ''] = resourceAction.exec(text) ?? [];
    const rest = withoutCredentials(text.slice(action.length)).replaceAll(keyAssignment, `$1${hidden}`);
    // Terraform prints a value of several lines between <<-EOT and EOT
    const opensText = / = <<-?EOT(?: # forces replacement)?$/;
    isInSecretText = opensText.test(line) && !opensText.test(rest);
    return `${action}${withoutAgeKeys(rest)}`;
  };
}

/** Redacts every occurrence of `secrets` in `text`. */
export function withoutSecrets(text: string, secrets: readonly string[]): string {
  return secrets.filter((secret) => secret !== '').reduce((rest, secret) => rest.replaceAll(secret, hidden), text);
}
