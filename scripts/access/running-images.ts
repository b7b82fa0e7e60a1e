/** The images that a cluster's containers run, which differ from the declared ones until a deploy has finished. */
import type { Companion } from '../../cluster/image-tag.js';
import { clusterLabel, exporterLabel, nodeLabel, packagesLabel, poolerLabel } from '../../cluster/topology.js';
import type { Engine } from './engine.js';

type ImageKind = 'server' | Companion;

/** In the order in which they are shown. */
export const imageKinds = ['server', 'pooler', 'exporter'] as const;

/** What messages call the containers that run an image. */
export const imageUsers = { server: 'servers', pooler: 'poolers', exporter: 'exporter' } as const;

const labelNames = { server: nodeLabel, pooler: poolerLabel, exporter: exporterLabel, packages: packagesLabel };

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
  const containers = await engine.containers({ label: [`${clusterLabel}=${prefix}`] }, labelNames);
  return imageKinds.flatMap((kind) => {
    const ofKind = containers.filter(({ labels }) => labels[kind] !== '');
    const images = new Map(ofKind.map(({ image, labels }) => [image, labels.packages]));
    return [...images].map(([image, list]) => ({ kind, image, packages: list.split(',').filter(Boolean), engine }));
  });
}
