/** How old the packages in the cluster's images are. Their age is no problem by itself, so it changes no verdict. */
import { commandName } from '../../base/commands.mjs';
import { UnreachableError } from '../access/docker-errors.js';
import type { Engine } from '../access/engine.js';
import { imageKinds, imagesOn, imageUsers, type RunningImage } from '../access/running-images.js';
import type { ImageAge } from '../access/view-details.js';
import type { ClusterView } from '../access/view.js';
import { unless } from '../lib/errors.js';

const day = 86_400_000;

/** Matches a step of a Dockerfile that installs or upgrades packages. */
const installs = /\bapt-get\b.* (install|dist-upgrade) /;

/** The images on those of `engines` that answer. */
export async function readImageAges(prefix: string, engines: readonly Engine[], now = Date.now()): Promise<ImageAge[]> {
  const ageOf = async (running: RunningImage): Promise<ImageAge> => {
    const { kind, image, engine } = running;
    const time = await unless(UnreachableError, installationOf(running));
    return {
      kind,
      image,
      ...(engine.machine && { machine: engine.machine.id }),
      packagesInstalled: time === undefined ? null : new Date(time).toISOString(),
      days: time === undefined ? null : Math.max(0, Math.floor((now - time) / day)),
    };
  };
  const images = await Promise.all(engines.map(async (engine) => unless(UnreachableError, imagesOn(engine, prefix))));
  return Promise.all(images.flatMap((some) => some ?? []).map(ageOf));
}

/** The image's own time would mislead: an image that is built today may have its packages from Docker's cache. */
async function installationOf({ image, engine }: RunningImage): Promise<number | undefined> {
  const steps = await engine.imageHistory(image);
  const time = steps.findLast(({ command }) => installs.test(command))?.time ?? NaN;
  return Number.isNaN(time) ? undefined : time;
}

/** Names the oldest image of each kind. Pure. */
export function imageAgeLines({ images, machines = [] }: ClusterView): string[] {
  if (images === undefined) return [];
  const ages = imageKinds.flatMap((kind) => {
    const all = images.filter((one) => one.kind === kind).map(({ days }) => days);
    if (all.length === 0) return [];
    const days = Math.max(...all.map((one) => one ?? Infinity));
    return `${imageUsers[kind]} ${days === Infinity ? 'not known' : `${days} ${days === 1 ? 'day' : 'days'}`}`;
  });
  const unread = machines.filter(
    ({ id, state }) => state === 'active' && !images.some(({ machine }) => machine === id),
  );
  const rest = unread.length === 0 ? '' : `, without machine ${unread.map(({ id }) => id).join(', ')}`;
  const text = ages.length === 0 ? 'not known' : `${ages.join(', ')}${rest}`;
  return [`Age of the images: ${text} (${commandName('update-postgres')} looks for fixes)`];
}
