/** Installs and starts the drivers' programs. */
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { join } from 'node:path';
import { contentHash } from '../../../../cluster/content-hash.js';
import { condaEnvironment } from '../../../support/conda.js';
import { buildImage, ensureImage } from '../../../support/image.js';
import { clientEnvironment, installClients, installed } from '../installed.js';
import type { Place, TriedDriver } from './table.js';

export type Start = (command: TriedDriver['command'], url: string) => ChildProcessWithoutNullStreams;

const onThisMachine =
  (cwd: string, env = process.env): Start =>
  ([program = '', ...args], url) =>
    spawn(program, [...args, url], { cwd, env });

/** The container ends with its standard input, so it cannot outlive the test. */
const inContainer =
  (image: string, ...options: string[]): Start =>
  ([program = '', ...args], url) => {
    const authority = /sslrootcert=([^&;]+)/.exec(url)?.[1];
    const mounts = authority === undefined ? [] : mounted(decodeURIComponent(authority));
    const run = ['run', '--rm', '--interactive', '--network=host', '--no-healthcheck', '--user=root'];
    return spawn('docker', [...run, ...mounts, ...options, '--entrypoint', program, image, ...args, url]);
  };

const mounted = (file: string, target = file) => ['--volume', `${file}:${target}:ro`];

/** Installs what the programs of that place need, unless it is there. */
export async function prepare(place: Place): Promise<Start> {
  switch (place) {
    case 'checkout':
      return onThisMachine(join(import.meta.dirname, '..', 'programs'));
    case 'server image':
      return inContainer(ensureImage(), ...mounted(join(import.meta.dirname, 'statements.sh'), '/statements.sh'));
    case 'installed':
      await installClients();
      return onThisMachine(installed, clientEnvironment);
    case 'libpq 15': {
      const [prefix] = await Promise.all([condaEnvironment('libpq=15'), installClients()]);
      const library = { PSYCOPG_IMPL: 'python', LD_LIBRARY_PATH: join(prefix, 'lib') };
      return onThisMachine(installed, { ...clientEnvironment, ...library });
    }
    case 'debian': {
      const context = join(import.meta.dirname, 'debian');
      return inContainer(buildImage(`pgraft-drivers:${contentHash(context)}`, () => [context]));
    }
  }
}
