/** A user's own app with one cluster, whose application reads db.credentials. */
import { ensureImage } from '../../support/image.js';
import type { OwnApp } from '../../support/own-app.js';
import { docker } from '../../support/shell.js';
import { blockOf } from './site.js';

/** @param restores whether the props have the line of the page */
export function declare(app: OwnApp, props: object, { restores }: { readonly restores: boolean }): void {
  const line = restores ? blockOf('A construct', 'ts') : '';
  app.write(`new PgraftCluster(stack, '${app.prefix}', { ...${JSON.stringify(props)}, ${line} }).credentials;`);
}

export async function credentialsUrl({ prefix }: OwnApp, file = 'url'): Promise<string> {
  const mount = ['--volume', `${prefix}-credentials:/run/db:ro`];
  return docker('run', '--rm', '--network', 'none', ...mount, '--entrypoint', 'cat', ensureImage(), `/run/db/${file}`);
}

/** A statement of an application in a container on the cluster's network. */
export async function askInside({ prefix }: OwnApp, url: string, text: string): Promise<string> {
  return docker(
    'run',
    '--rm',
    '--network',
    `${prefix}-network`,
    '--entrypoint',
    'psql',
    ensureImage(),
    url,
    '-Atc',
    text,
  );
}
