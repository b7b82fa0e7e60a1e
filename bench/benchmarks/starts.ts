/** The whole `npm start`, with npm and the setup, beside that of another revision, in turns in one run. */
import { randomUUID } from 'node:crypto';
import { copyFileSync, readFileSync, rmSync, unlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClusterProject } from '../../test/support/cluster-project.js';
import { buildImageOf } from '../../test/support/image.js';
import { docker, dockerLines, mustRun } from '../../test/support/shell.js';
import { inTurns, type Benchmark, type Series } from '../kit.js';
import { summarize } from '../statistics.js';
import { idsOf, secondsOf } from './everyday.js';

const repository = join(import.meta.dirname, '..', '..');
const released = '7b03924';
const deadline = 30 * 60_000;
/** Of the layers that a first start has built. */
const runLabel = 'pgraft.bench-run';

interface Side {
  /** Undefined for this checkout. */
  readonly revision: string | undefined;
  readonly values: number[];
}

export const idleStart: Benchmark = {
  name: 'idle-start',
  about: `npm start with nothing to do, beside that of another revision (--beside, by default ${released})`,
  runs: 10,
  heeds: ['beside'],
  async measure({ runs, beside = released, signal }) {
    const sides: (Side & { readonly project: ClusterProject })[] = [];
    try {
      for (const revision of [undefined, beside]) {
        const project = await ClusterProject.open({}, revision === undefined ? '' : '-other');
        sides.push({ revision, project, values: [] });
        await equip(project, revision);
        // the setup finds what is installed to be right, and leaves the linked packages alone
        copyFileSync(join(repository, 'node_modules/.package-lock.json'), join(project.directory, 'package-lock.json'));
        buildImageOf(project.directory);
        await npmStart(project);
      }
      const containers = async () => (await Promise.all(sides.map(async ({ project }) => idsOf(project)))).join();
      const before = await containers();
      for (const { side } of inTurns(sides, runs)) {
        signal.throwIfAborted();
        side.values.push(await npmStart(side.project));
      }
      if ((await containers()) !== before) throw new Error('a start with nothing to do made new containers');
      return seriesOf('npm start with nothing to do', sides, 0.6);
    } finally {
      for (const { project } of sides) await project.close();
    }
  },
};

const cases = ['checkout', 'beside'];

export const firstStart: Benchmark = {
  name: 'first-start',
  about: `npm start without packages and image, beside that of another revision (--beside, by default ${released})`,
  runs: 3,
  cases,
  heeds: ['beside'],
  async measure({ runs, only = cases, beside = released, signal }) {
    const sides = cases
      .filter((name) => only.includes(name))
      .map((name): Side => ({ revision: name === 'beside' ? beside : undefined, values: [] }));
    for (const { side } of inTurns(sides, runs)) {
      signal.throwIfAborted();
      side.values.push(await startFromNothing(side.revision));
    }
    return seriesOf('a first npm start', sides, 0.7);
  },
};

async function startFromNothing(revision: string | undefined): Promise<number> {
  const run = randomUUID();
  const project = await ClusterProject.open();
  try {
    await equip(project, revision);
    unlinkSync(join(project.directory, 'node_modules'));
    rmSync(join(project.directory, 'dist'), { recursive: true, force: true });
    // Its own name, so that no image is found and no tag is moved. The label misses the classic builder's cache, and
    // the argument BuildKit's.
    edit(project, 'cluster/image-tag.ts', /\bpostgres-pgraft:/g, `pgraft-bench-${run}:`);
    edit(project, 'images/server/Dockerfile', /^FROM \$\{BASE\}.*$/gm, `$&\nLABEL ${runLabel}=${run}\nARG RUN=${run}`);
    return await npmStart(project);
  } finally {
    await project.close();
    await removeImagesOf(run);
  }
}

/** Gives `project` the sources of `revision`, and the files that only the setup needs. */
async function equip(project: ClusterProject, revision: string | undefined): Promise<void> {
  if (revision !== undefined) await project.checkOut(revision);
  for (const name of ['setup.mjs', 'package-lock.json', '.npmrc']) {
    const text =
      revision === undefined
        ? readFileSync(join(repository, name), 'utf8')
        : (await mustRun('git', ['show', `${revision}:${name}`], { cwd: repository })).stdout;
    writeFileSync(join(project.directory, name), text);
  }
}

function edit({ directory }: ClusterProject, file: string, from: string | RegExp, to: string): void {
  const text = readFileSync(join(directory, file), 'utf8');
  const edited = text.replaceAll(from, to);
  if (edited === text) throw new Error(`${file} lacks ${String(from)}; compare with ${released} or a later revision`);
  writeFileSync(join(directory, file), edited);
}

async function npmStart(project: ClusterProject): Promise<number> {
  return secondsOf(await project.run('npm', ['start'], { deadline }));
}

/** The untagged layers below each go with it. */
async function removeImagesOf(run: string): Promise<void> {
  const ids = await dockerLines('image', 'ls', '--quiet', '--no-trunc', '--filter', `label=${runLabel}=${run}`);
  // by force, because the image has two tags
  for (const id of new Set(ids)) await docker('image', 'rm', '--force', id);
}

/** @param limit of the ratio of the medians */
function seriesOf(what: string, sides: readonly Side[], limit: number): Series[] {
  const times = sides.map(({ revision = 'this checkout', values }): Series => {
    return { what: `${revision}: ${what}`, unit: 's', values };
  });
  const [own, other] = sides.map(({ values }) => summarize(values).median);
  if (own === undefined || other === undefined) return times;
  return [...times, { what: `${what}: ratio of the medians`, unit: '×', limit, values: [own / other] }];
}
