/** How long writes pause after a kill of the primary, on a cluster of this checkout and on one of a release. */
import { ensureImage } from '../test/support/image.js';
import { releasedImage } from '../test/support/released-image.js';
import { chooseCases } from './choose.js';
import { inTurns, type Series, type Tools } from './kit.js';
import { cases } from './outage/cases.js';
import { damageOf } from './outage/damage.js';
import { measureCase } from './outage/measure.js';
import { PgraftSite } from './outage/pgraft-site.js';

export async function compareKills(
  { runs, signal }: Tools,
  release: { readonly version: string; readonly commit: string },
): Promise<Series[]> {
  const images = { [release.version]: await releasedImage(release.commit), 'this checkout': ensureImage() };
  const sides: { site: PgraftSite; pauses: number[] }[] = [];
  try {
    for (const [label, image] of Object.entries(images)) {
      const site = await PgraftSite.form(label, image);
      site.load.rest();
      sides.push({ site, pauses: [] });
    }
    for (const { side } of inTurns(sides, runs)) {
      side.site.load.resume();
      for (const kill of chooseCases(cases, ['kill'])) {
        const [pause] = await measureCase(side.site, kill, { runs: 1, signal, limited: false });
        side.pauses.push(...(pause?.values ?? []));
      }
      side.site.load.rest();
    }
    const series: Series[] = [];
    for (const { site, pauses } of sides) {
      const label = site.label ?? '';
      site.load.resume();
      series.push({ what: `${label}: docker kill of the primary`, unit: 's', values: pauses });
      series.push(...(await damageOf(site, label, { limited: true })));
    }
    return series;
  } finally {
    for (const { site } of sides) await site.remove();
  }
}
