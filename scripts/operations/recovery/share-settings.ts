/** An emptied server has none of the reloadable settings, such as `archive_timeout`, and may be the next primary. */
import { offerSettings } from '../shared/node-commands.js';
import { readSentSettings } from '../settings/sent-settings.js';
import type { Tools } from '../shared/tools.js';

/** Gives `others` those of server `source`. A failure is only reported: the status names settings that differ. */
export async function shareSettings(
  source: string,
  others: readonly { readonly container: string }[],
  { docker, report }: Tools,
): Promise<void> {
  const { reloadable } = (await readSentSettings(source, docker)) ?? {};
  if (reloadable === undefined) return;
  await Promise.all(others.map(async ({ container }) => offerSettings(container, { docker, reloadable, report })));
}
