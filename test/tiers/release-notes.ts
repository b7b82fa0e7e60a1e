/** Prints the text of a release. It builds the images unless they are there; tests that follow find them by their tags. */
import { main } from '../../scripts/lib/command.js';
import { ensureCompanionImage, ensureImage } from '../support/image.js';
import { docker } from '../support/shell.js';

await main(async () => {
  const server = ensureImage();
  const pooler = ensureCompanionImage('pooler');
  console.log(`CHANGELOG.md in the tarball says what has changed, and what you must do to upgrade.

This release was tested with these packages of Debian. Your images are built from those of the day of your deploy.

- PostgreSQL ${await versionIn(server, 'postgresql-17')}
- libraft ${await versionIn(server, 'libraft0')}
- pgBackRest ${await versionIn(server, 'pgbackrest')}
- PgBouncer ${await versionIn(pooler, 'pgbouncer')}`);
  return 0;
});

async function versionIn(image: string, debianPackage: string): Promise<string> {
  const options = ['--rm', '--network', 'none', '--entrypoint', 'dpkg-query'];
  return docker('run', ...options, image, '--show', '--showformat=${Version}', debianPackage);
}
