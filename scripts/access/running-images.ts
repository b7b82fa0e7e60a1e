/** The images that a cluster's containers run, which differ from the declared ones until a deploy has finished. */
import type { Companion } from '../../cluster/image-tag.js';
import { clusterLabel, exporterLabel, nodeLabel, packagesLabel, poolerLabel } from '../../cluster/topology.js';
import type { Engine } from './engine.js';

type ImageKind = 'server' | Companion;

/** In the order in which they are shown. */
export const imageKinds = ['server', 'pooler', 'exporter'] as const;

/** What messages call the containers that run an image. */
export const imageUsers = { server: 'servers', pooler: 'poolers', exporter: 'exporter' } as const;

const labels = { server: nodeLabel, pooler: poolerLabel, exporter: exporterLabel };

export interface RunningImage {
  readonly kind: ImageKind;
  /** Its tag, or its id if the tag now names another image. */
  readonly image: string;
  /** What the setting `packages` has added to it, as names and fingerprints. */
  readonly packages: readonly string[];
  readonly engine: Engine;
}

/** Each image once, also of stopped containers. @throws UnreachableError */
export async function imagesOn(engine: Engine, prefix: string): Promise<RunningImage[]> {
  const columns = [...imageKinds.map((kind) => labels[kind]), packagesLabel];
  const format = ['{{.Image}}', ...columns.map((label) => `{{.Label "${label}"}}`)].join('\t');
  const filter = `label=${clusterLabel}=${prefix}`;
  const rows = await engine.rows(['container', 'ls', '--all', '--no-trunc', '--filter', filter, '--format', format]);
  return imageKinds.flatMap((kind, index) => {
    const ofKind = rows.filter(([, ...values]) => Boolean(values[index]));
    const images = new Map(ofKind.map(([image = '', ...values]) => [image, values[imageKinds.length] ?? '']));
    return [...images].map(([image, list]) => ({ kind, image, packages: list.split(',').filter(Boolean), engine }));
  });
}
