/** Redacts secrets from output, since a plan contains everything that users put in their settings. Pure. */
import { hidden, hiderOf, secretName, withoutBareLogins, withoutCredentials } from '../../base/redact.mjs';

export { shownValue, withoutCredentials } from '../../base/redact.mjs';

const withoutAssignedKeys = hiderOf('[._]key');

/** The start of Terraform's lines about a resource. A resource that is called `credentials` assigns no secret there. */
const resourceAction =
  /^\S+: (?:Creating|Modifying|Destroying|Refreshing|Reading|Still|Provisioning|Creation|Modifications|Destruction|Read)\b/;

const keyBoundary = /-----(BEGIN|END) [A-Z\d ]*PRIVATE KEY-----/g;
/** As much of a PEM private key as its first line has. */
const keyStart = /-----BEGIN [A-Z\d ]*PRIVATE KEY-----.*?(?:PRIVATE KEY-----|$)/g;
/** Only Base64, because other lines may come in between, and the key's end may never come. Its last line may be short. */
const keyBody = /[A-Za-z\d+/=]{20,}|(?<=^[\s+-]*|-exec\): +)[A-Za-z\d+/=]+$/g;

/** In the text of a .env or YAML file, a value without quotes ends only with its line. */
const lineEnd = /^([\s+~-]*(?:export )?[\w.-]+(?:=|: +)\(hidden\)).+/;
/** Many providers write a variable as the two attributes `name` and `value`. */
const variableName = new RegExp(String.raw`^[\s+~-]*name += "[\w.-]*(?:${secretName.source})[\w.-]*"`, 'i');
const variableValue = /^([\s+~-]*value += ).+/;

/** Gives each line of Terraform's output as a log file may keep it. It needs them in order, as a value may span lines. */
export function logRedactor(): (line: string, secrets: readonly string[]) => string {
  let isInKey = false;
  let isInSecretText = false;
  let followsSecretName = false;
  return (line, secrets) => {
    isInSecretText &&= !/^\s*EOT\b/.test(line);
    if (isInSecretText) return hidden;
    const known = withoutSecrets(line, secrets).replaceAll(keyStart, hidden);
    const text = isInKey ? known.replaceAll(keyBody, hidden) : known;
    for (const [, boundary] of line.matchAll(keyBoundary)) isInKey = boundary === 'BEGIN';
    const [action = ''] = resourceAction.exec(text) ?? [];
    const own = withoutAssignedKeys(withoutBareLogins(withoutCredentials(text.slice(action.length))));
    const rest = followsSecretName ? own.replace(variableValue, `$1${hidden}`) : own;
    followsSecretName = variableName.test(line);
    // Terraform prints a value of several lines between <<-EOT and EOT
    const opensText = / = <<-?EOT(?: # forces replacement)?$/;
    isInSecretText = opensText.test(line) && !opensText.test(rest);
    return `${action}${rest.replace(lineEnd, '$1')}`;
  };
}

/** Redacts every occurrence of `secrets` in `text`. */
export function withoutSecrets(text: string, secrets: readonly string[]): string {
  return secrets.filter((secret) => secret !== '').reduce((rest, secret) => rest.replaceAll(secret, hidden), text);
}
