/** An emptied server has none of the reloadable settings, such as `archive_timeout`, and may be the next primary. */
import { askParts } from '../../access/observation.js';
import { offerSettings } from '../shared/node-commands.js';
import type { Tools } from '../shared/tools.js';

/** Gives `others` those of server `source`. A failure is only reported: the status names settings that differ. */
export async function shareSettings(
  source: string,
  others: readonly { readonly container: string }[],
  { docker, report }: Tools,
): Promise<void> {
  const { settings } = await askParts(docker, source, ['settings'], { deadline: 10_000 });
  if (!settings.ok) return;
  const reloadable = settings.stdout.trimEnd();
  await Promise.all(others.map(async ({ container }) => offerSettings(container, { docker, reloadable, report })));
}
