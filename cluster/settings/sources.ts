/**
 * Merges the sources of the settings. In rising precedence: the defaults, the context of cdktf.json, .env, the cluster's
 * remembered settings, the environment. Pure; load.ts reads the sources.
 */
import type { Firewall } from '../firewall.js';
import type { Hosts } from '../hosts.js';
import { check, type Given } from './checks.js';
import { takesPickedPort } from './page-port.js';
import { defaultOf, isSetting, settingNames, settingTable, variableOf, type ClusterSettings } from './schema.js';
import { prefixMistake } from './types.js';

/** Variables that start like ours without being settings. */
const otherVariables =
  /^PGRAFT_(HOOK_|TEST_|HOME$|SKIP_VERIFY$|VERIFY_JOBS$|VERIFY_MAX_RATE$|S3_KEY$|S3_SECRET$|AGE_KEY$|AGE_KEY_FILE$|(\w+_)?HEARTBEAT_URL$)/;
/** Context keys that belong to cdktf itself. */
const otherContext = new Set(['excludeStackIdFromLogicalIds', 'allowSepCharsInLogicalIds']);

export interface SettingsSources {
  /** `context` of cdktf.json. */
  readonly context?: Readonly<Record<string, unknown>>;
  /** The .env file's variables. */
  readonly envFile?: Readonly<Record<string, string>>;
  /** Reads the remembered settings of a cluster, by context key. */
  readonly remembered?: (prefix: string) => Readonly<Record<string, unknown>>;
  /** Reads the machines that a cluster was last deployed on. They count only if no other source names any. */
  readonly recordedHosts?: (prefix: string) => Hosts | undefined;
  /** Reads the setting `firewall` of that deploy. It counts only with those machines, and if no other source has it. */
  readonly recordedFirewall?: (prefix: string) => Firewall | undefined;
  /** The process environment. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
}

/**
 * Merge and validate `sources`.
 *
 * @throws SettingsError with every mistake
 */
export function parseSettings(sources: SettingsSources): ClusterSettings {
  const { given, mistakes } = gather(sources);
  const picked = given.get('pagePort');
  given.delete('pagePort');
  const settings = check(given, mistakes);
  if (picked === undefined || !takesPickedPort(settings)) return settings;
  given.set('healthPort', { ...picked, source: `pagePort in ${picked.source}` });
  return { ...check(given, []), isHealthPortPicked: true };
}

function gather(sources: SettingsSources): { given: Map<string, Given>; mistakes: string[] } {
  const given = new Map<string, Given>();
  const mistakes: string[] = [];
  for (const [key, value] of Object.entries(sources.context ?? {})) {
    if (isSetting(key)) {
      const typed = typeof value === 'string' ? settingTable[key].form.fromText(value) : value;
      given.set(key, { value: typed, written: value, source: `context of cdktf.json` });
    } else if (!otherContext.has(key)) {
      mistakes.push(
        `${key} (context of cdktf.json): no such setting; remove it, or choose one of ${settingNames.join(', ')}`,
      );
    }
  }
  const keys = new Map(settingNames.map((key) => [variableOf(key), key]));
  for (const [origin, values] of [
    ['.env', sources.envFile],
    ['environment', sources.environment],
  ] as const) {
    for (const [variable, text] of Object.entries(values ?? {})) {
      if (origin === '.env' && isSetting(variable)) {
        mistakes.push(`${variable} (.env): not the name of a variable; write ${variableOf(variable)}`);
      }
      if (text === undefined || !variable.startsWith('PGRAFT_') || otherVariables.test(variable)) continue;
      const key = keys.get(variable);
      if (key === undefined) {
        mistakes.push(
          `${variable} (${origin}): no such variable; unset it, or choose one of ${[...keys.keys()].join(', ')}`,
        );
      } else if (text !== '') {
        const value = settingTable[key].form.fromText(text);
        given.set(key, { value, written: text, source: `${variable}, ${origin}` });
      }
    }
  }
  remember(given, sources);
  return { given, mistakes };
}

/** Remembered settings override every source except the environment. */
function remember(given: Map<string, Given>, sources: SettingsSources): void {
  const { remembered, recordedHosts, recordedFirewall } = sources;
  const prefix = given.get('prefix')?.value ?? defaultOf('prefix');
  if (typeof prefix !== 'string' || prefixMistake(prefix) !== undefined) return;
  for (const [key, value] of Object.entries(remembered?.(prefix) ?? {})) {
    if (given.get(key)?.source.endsWith(', environment')) continue;
    // it is a copy's default, which must not undo the edit that protects a copy that is kept
    if (key === 'protectData' && value === false && given.has(key)) continue;
    given.set(key, { value, written: value, source: `settings.json of cluster ${prefix}` });
  }
  if (given.has('hosts')) return;
  const source = `cluster.json of cluster ${prefix}`;
  const hosts = recordedHosts?.(prefix);
  if (hosts === undefined) {
    // a plain `cdktf destroy` of a copy forgets its machines, and leaves its settings.json
    if (given.get('firewall')?.source.startsWith('settings.json') === true) given.delete('firewall');
    return;
  }
  given.set('hosts', { value: hosts, written: hosts, source });
  // otherwise a deploy from a shell that lacks both variables would find the machines, and open their ports
  const firewall = given.has('firewall') ? undefined : recordedFirewall?.(prefix);
  if (firewall !== undefined) given.set('firewall', { value: firewall, written: firewall, source });
}
