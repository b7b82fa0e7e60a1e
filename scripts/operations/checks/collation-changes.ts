/** Warns of a new image whose glibc or ICU may sort text differently than the servers' do. Read-only. */
import type { Container, Docker } from '../../access/docker.js';
import { runIn } from '../../access/image/client.js';
import { snippets } from '../../access/image/snippets.js';
import type { RuleFindings } from './walk-rules.js';

const deadline = 120_000;

/** The name of ICU's package has its major version. */
const libraries = { glibc: /^libc6 (\S+)$/gm, ICU: /^libicu\d+ (\S+)$/gm };

/** It refuses nothing: the deploy may bring a security fix, and the data may use no collation that changes. */
export async function findCollationChanges(
  image: string,
  containers: readonly Container[],
  docker: Docker,
): Promise<RuleFindings> {
  const server = containers.find((one) => one.status === 'running' && one.image !== image)?.container;
  const subject = 'Whether the new image has another version of glibc or ICU';
  if (server === undefined)
    return containers.some((one) => one.image !== image) ? { unchecked: [`${subject}: no old server runs.`] } : {};
  const temporary = { image, entrypoint: 'sh', command: snippets.packages.words.slice(1) };
  const [before, after] = await Promise.all([
    runIn(docker, server, snippets.packages, { deadline }),
    docker.engineOf(server).runContainer(temporary, { deadline }),
  ]);
  const failed = [before, after].find(({ ok }) => !ok);
  if (failed !== undefined) return { unchecked: [`${subject}: ${failed.problem}.`] };
  return { warnings: collationWarnings(before.stdout, after.stdout) };
}

/** Each has a line `<package> <version>` for every package. Pure. */
export function collationWarnings(before: string, after: string): string[] {
  return Object.entries(libraries).flatMap(([name, pattern]) => {
    const [from, to] = [upstreamVersions(before, pattern), upstreamVersions(after, pattern)];
    if (from === to) return [];
    return (
      `The new image has ${name} ${to} and the servers have ${from}, so text may sort differently, and an index may miss rows. ` +
      `After the deploy, rebuild the indexes that use a collation of ${name} (docs/reference/guarantees.md#locales).`
    );
  });
}

/** Without Debian's epoch and revision: a security fix changes only the revision. */
function upstreamVersions(packages: string, pattern: RegExp): string {
  const versions = [...packages.matchAll(pattern)].map(([, version = '']) => version.replaceAll(/^\d+:|-[^-]*$/g, ''));
  return versions.sort().join(' and ') || 'none';
}
