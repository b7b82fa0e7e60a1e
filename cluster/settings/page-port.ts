/**
 * The port that the first `start` of a standalone cluster picks for the status page. It is remembered as `pagePort`
 * and not as `healthPort`, because the page has no password, and must not follow `bindAddress` beyond the loopback. Pure.
 */
import { isLoopback } from '../endpoints.js';
import type { ClusterSettings } from './schema.js';

/** The settings as the user has declared them. */
export function withoutPickedPort(settings: ClusterSettings): ClusterSettings {
  const { isHealthPortPicked, ...rest } = settings;
  return isHealthPortPicked ? { ...rest, healthPort: undefined } : settings;
}

/** Whether a picked port stands in for `healthPort`. */
export function takesPickedPort(settings: ClusterSettings): boolean {
  const { healthPort, hosts, bindAddress } = withoutPickedPort(settings);
  return healthPort === undefined && hosts === undefined && isLoopback(bindAddress);
}

/** What settings.json has. */
export type Remembered = Partial<ClusterSettings> & { readonly pagePort?: number | undefined };

/**
 * What to remember of the settings that were found on a running cluster. A health port that is not declared may have
 * been picked, so it is not turned into a choice of the user.
 *
 * @param pagePort the one that is remembered already
 */
export function rememberedOf(
  found: Partial<ClusterSettings>,
  declared: ClusterSettings,
  pagePort: unknown,
): Remembered {
  const { healthPort, ...rest } = found;
  if (healthPort === undefined || withoutPickedPort(declared).healthPort !== undefined) return found;
  const mayBePicked = healthPort === pagePort || takesPickedPort(declared);
  return mayBePicked ? { ...rest, pagePort: healthPort } : found;
}
