/** The settings with which a standalone cluster is destroyed. */
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { isFirstDeployUnfinished } from '../../state/deploy-record.js';

/**
 * Protection begins at the end of the first deploy, so what a failed one has left may go. If another checkout has
 * finished that deploy, the holders still refuse the destroy.
 */
export function settingsForDestroy(declared: ClusterSettings): ClusterSettings {
  return isFirstDeployUnfinished(declared.prefix) ? { ...declared, protectData: false } : declared;
}
