import { shownName } from '../../../cluster/catalog.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { UserError } from '../../lib/errors.js';

/** A restore may be meant to undo the drop, and the deploy that follows it would drop the database again. */
export function expectNoDrops({ dropDatabases = [] }: Pick<ClusterSettings, 'dropDatabases'>): void {
  if (dropDatabases.length === 0) return;
  throw new UserError(
    `dropDatabases has ${dropDatabases.map(shownName).join(', ')}, which the restored cluster would drop again; remove that setting, then restore`,
  );
}
