/**
 * Removes our own old images from the machines of `hosts`, by id. The tags `<prefix>-current` and `<prefix>-previous`
 * keep what a cluster runs and what it would go back to, also from the deploys of another cluster.
 */
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { Engine } from '../../access/engine.js';
import { activeEngines, type Engines } from '../../access/engines.js';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { required } from '../../lib/shell.js';
import { declaredImages } from './declared-images.js';

const deadline = 120_000;
/** See cluster/image-tag.ts. */
const contentTag = /^(\d\d-)?[0-9a-f]{12}(-[0-9a-f]{8})?$/;

/** Call when the containers are as declared. It never fails a deploy. */
export async function removeOldImages(cluster: HookCluster, docker: Engines, report: Report): Promise<void> {
  if (cluster.machines === undefined) return;
  const images = declaredImages(cluster);
  const tidy = async (engine: Engine) => {
    try {
      const before = images.map(async (image) => imagesBefore(image, cluster.prefix, engine));
      const removed = await remove((await Promise.all([...before, oldStages(engine)])).flat(), engine);
      if (removed > 0) report.note(`old images removed from ${engine.name}: ${removed}`);
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      report.note(`warning: old images stay on ${engine.name}: ${error.message}`);
    }
  };
  await Promise.all(activeEngines(docker).engines.map(tidy));
}

/** Marks `image` as the current one. @returns the ids of the older ones in its repository that have no other tag */
async function imagesBefore(image: string, prefix: string, engine: Engine): Promise<string[]> {
  const [repository = '', own] = image.split(':');
  // the newest first
  const list = async () => engine.rows(['image', 'ls', '--no-trunc', '--format', '{{.ID}}\t{{.Tag}}', repository]);
  let rows = await list();
  const idOf = (wanted: string | undefined) => rows.find(([, tag]) => tag === wanted)?.[0];
  const [id, last] = [idOf(own), idOf(`${prefix}-current`)];
  if (id === undefined) return [];
  if (id !== last) {
    if (last !== undefined) await addTag(last, `${repository}:${prefix}-previous`, engine);
    await addTag(id, `${repository}:${prefix}-current`, engine);
    rows = await list();
  }
  // an earlier version has not marked the image that it ran
  if (idOf(`${prefix}-previous`) === undefined) return [];
  // a newer one may be on its way into another cluster
  const older = rows.slice(rows.findLastIndex(([one]) => one === id) + 1).map(([one = '']) => one);
  return older.filter((one) => one !== id && rows.every(([other, tag = '']) => other !== one || contentTag.test(tag)));
}

async function addTag(id: string, name: string, engine: Engine): Promise<void> {
  required(await engine.run(['tag', id, name], { deadline }), 'docker tag', 'a later deploy tries again');
}

/** The classic builder leaves the stage with the compilers. The newest one spares the next build their download. */
async function oldStages(engine: Engine): Promise<string[]> {
  const stages = ['server', 'pooler'].map(async (stage) =>
    engine.rows([
      'image',
      'ls',
      '--no-trunc',
      '--quiet',
      '--filter',
      'dangling=true',
      '--filter',
      `label=pgraft.stage=${stage}`,
    ]),
  );
  return (await Promise.all(stages)).flatMap((rows) => rows.flat().slice(1));
}

/** Without force, so Docker keeps one that a container or another image uses, or that has a tag elsewhere. */
async function remove(ids: readonly string[], engine: Engine): Promise<number> {
  let removed = 0;
  for (const id of ids) if ((await engine.run(['image', 'rm', id], { deadline })).ok) removed += 1;
  return removed;
}
