/** The images that a cluster's containers run, which differ from the declared ones until a deploy has finished. */
import type { Companion } from '../../cluster/image-tag.js';
import { clusterLabel, exporterLabel, nodeLabel, poolerLabel } from '../../cluster/topology.js';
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
  readonly engine: Engine;
}

/** Each image once, also of stopped containers. @throws UnreachableError */
export async function imagesOn(engine: Engine, prefix: string): Promise<RunningImage[]> {
  const format = ['{{.Image}}', ...imageKinds.map((kind) => `{{.Label "${labels[kind]}"}}`)].join('\t');
  const filter = `label=${clusterLabel}=${prefix}`;
  const rows = await engine.rows(['container', 'ls', '--all', '--no-trunc', '--filter', filter, '--format', format]);
  return imageKinds.flatMap((kind, index) => {
    const images = rows.filter(([, ...values]) => Boolean(values[index])).map(([image = '']) => image);
    return [...new Set(images)].map((image) => ({ kind, image, engine }));
  });
}
