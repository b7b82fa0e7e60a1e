/**
 * The PostgreSQL 18 of these tests is older than their 17, and the product refuses that pair. A layer on the image of a
 * project's copy lifts the refusals, and lets a test hold a server at a step.
 */
import { appendFileSync, cpSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { imageContext, imageTag, type ImageSettings } from '../../../cluster/image-tag.js';
import type { ClusterProject } from '../../support/cluster-project.js';
import { buildImage, buildOptions } from '../../support/image.js';

/** @param keepsOption only the refusal by the release is lifted */
export function addLayer({ directory }: Pick<ClusterProject, 'directory'>, { keepsOption = false } = {}): void {
  const context = imageContext(directory);
  rmSync(join(context, 'for-tests'), { recursive: true, force: true });
  mkdirSync(join(context, 'for-tests'));
  cpSync(join(import.meta.dirname, 'layer.sh'), join(context, 'for-tests', 'layer.sh'));
  const commands = [
    String.raw`sed -i '/^Package: postgresql-18$/,/^$/s/^Version: .*/Version: 18.99-0/' /var/lib/dpkg/status`,
    String.raw`sed -i 's|^main() {$|source /usr/local/lib/for-tests/layer.sh\n&|' /usr/local/lib/pgraft-node/pgraft-node`,
    ...(keepsOption ? ['touch /usr/local/lib/for-tests/keeps-option'] : []),
  ];
  const lines = [
    'USER root',
    'COPY for-tests /usr/local/lib/for-tests',
    `RUN ${commands.join(' && ')}`,
    'USER postgres',
  ];
  appendFileSync(join(context, 'Dockerfile'), `${lines.join('\n')}\n`);
}

/** The image that the project deploys with these settings, built unless it is there. */
export function imageOf({ directory }: Pick<ClusterProject, 'directory'>, settings: ImageSettings): string {
  return buildImage(imageTag(directory, settings), () => [...buildOptions(settings), imageContext(directory)]);
}
