/** Compares the releases and collation libraries of the new image with those that the data has. */
import { newestVersion, oldestVersion } from '../../../cluster/postgres-version.js';
import type { Docker } from '../../access/docker.js';
import { runIn } from '../../access/image/client.js';
import { snippets } from '../../access/image/snippets.js';
import { required } from '../../lib/shell.js';

const deadline = 120_000;

/** 17.11 and 18.6 came out on one day, and later releases come in pairs too. Older ones are further apart. */
const minorsApart = 5;

export async function findLibraryRefusals(image: string, server: string, docker: Docker): Promise<string[]> {
  const temporary = { image, entrypoint: 'sh', command: snippets.packages.words.slice(1) };
  const [before, after] = await Promise.all([
    runIn(docker, server, snippets.packages, { deadline }),
    docker.engineOf(server).runContainer(temporary, { deadline }),
  ]);
  const what = 'listing the packages';
  return libraryRefusals(required(before, what, 'deploy again'), required(after, what, 'deploy again'));
}

/** Each has a line `<package> <version>` for every package. Pure. */
export function libraryRefusals(before: string, after: string): string[] {
  const find = (packages: string, pattern: string) => new RegExp(`^${pattern}`, 'm').exec(packages)?.[1] ?? 'none';
  const minorOf = (version: number) => Number(find(after, `postgresql-${version} ${version}\\.(\\d+)`));
  const [old, next] = [minorOf(oldestVersion), minorOf(newestVersion)];
  const refusals =
    next >= old - minorsApart
      ? []
      : [
          `PostgreSQL ${newestVersion}.${next} is older than ${oldestVersion}.${old}, so it lacks security fixes and might not ` +
            `read the schema; set postgresRelease to ${newestVersion}.${old - minorsApart} or newer`,
        ];
  for (const [name, pattern] of Object.entries({ glibc: 'libc6 (\\d+\\.\\d+)', ICU: 'libicu(\\d+) ' })) {
    const [from, to] = [find(before, pattern), find(after, pattern)];
    if (from !== to)
      refusals.push(
        `the new image has ${name} ${to} and the servers ${from}, so text may sort differently; build both on one Debian release`,
      );
  }
  return refusals;
}
