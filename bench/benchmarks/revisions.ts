/** Outages of this checkout's servers beside those of another revision's, in turns in one run. */
import { chooseCases } from '../choose.js';
import { ensureImage } from '../../test/support/image.js';
import { inTurns, type Benchmark, type Series } from '../kit.js';
import { cases as outages, cutOff, type Case } from '../outage/cases.js';
import { comparison } from '../outage/comparison.js';
import { damageOf } from '../outage/damage.js';
import { measureCase } from '../outage/measure.js';
import { PgraftSite } from '../outage/pgraft-site.js';
import { imageOfRevision } from '../outage/revision-image.js';
import { clients } from '../outage/site.js';

const own = 'this checkout';
const cases = [...outages, cutOff];

export const revisions: Benchmark = {
  name: 'revisions',
  about: `outages beside those of another revision's servers (--beside), in turns, ${clients} clients`,
  runs: 20,
  cases: cases.map(({ name }) => name),
  heeds: ['beside'],
  async measure({ runs, only, beside = 'HEAD', signal, say }) {
    const { commit, tag } = await imageOfRevision(beside);
    if (tag === ensureImage()) {
      say(`nothing to compare: the image of this checkout is that of ${commit}`);
      return [];
    }
    const labels = [own, commit];
    const series: Series[] = [];
    try {
      for (const one of chooseCases(cases, only)) {
        series.push(...(await compare(one, { images: [undefined, tag], labels, runs, signal })));
      }
      return series;
    } finally {
      // also of a run that did not come to its end
      say(`${comparison(labels, series)}\n`);
    }
  },
};

interface Sides {
  readonly labels: readonly string[];
  /** Of each side; undefined is that of this checkout. */
  readonly images: readonly (string | undefined)[];
  readonly runs: number;
  readonly signal: AbortSignal;
}

/** On clusters of their own for each fault; whoever is not measured rests. */
async function compare(one: Case, { labels, images, runs, signal }: Sides): Promise<Series[]> {
  const sites: PgraftSite[] = [];
  const measured: Series[] = [];
  try {
    for (const [index, image] of images.entries()) {
      const site = await PgraftSite.form(labels[index], image, one.askEvery);
      sites.push(site);
      site.load.rest();
    }
    for (const { run, side } of inTurns(sites, runs)) {
      console.error(`  ${run}: ${side.label ?? ''}: ${one.what}`);
      side.load.resume();
      // `outage` holds the other cases to their limits
      const limited = one === cutOff && side.label === own;
      measured.push(...(await measureCase(side, one, { runs: 1, signal, limited })));
      side.load.rest();
    }
    for (const site of sites) {
      site.load.resume();
      measured.push(...(await damageOf(site, `${site.label ?? ''}: ${one.what}`, { limited: true })));
    }
  } finally {
    for (const site of sites) await site.remove();
  }
  return joined(measured);
}

/** The series of equal names as one each. */
function joined(series: readonly Series[]): Series[] {
  const names = [...new Set(series.map(({ what }) => what))].sort();
  return names.flatMap((what) => {
    const same = series.filter((one) => one.what === what);
    return same.slice(0, 1).map((first) => ({ ...first, values: same.flatMap(({ values }) => values) }));
  });
}
