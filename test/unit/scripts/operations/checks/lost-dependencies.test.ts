import { describe, expect, it } from 'vitest';
import type { HookCluster } from '../../../../../cluster/hook-input.js';
import type { Engine } from '../../../../../scripts/access/engine.js';
import type { Outcome } from '../../../../../scripts/lib/shell.js';
import { findLostDependencies } from '../../../../../scripts/operations/checks/lost-dependencies.js';
import { failed, fakeDocker, ok } from '../../fakes.js';
import { declare, deployed } from '../server-facts.js';

const library = '/usr/lib/postgresql/17/lib';
const packages = ['locales-all', 'postgresql-17-pgvector'];
const preloadLibraries = ['pg_stat_statements', 'pg_prewarm', 'auto_explain'];
const server = deployed(declare({ packages, preloadLibraries }));
const extension = (name: string, state = 'present') =>
  `${state}\textension\t${library}/${name}\textension ${name} in database app\t${name}\n`;
const german = 'present\tdatabase\tde_DE.UTF-8\tdatabase de\t\n';

/** The declared image is not built, so the server's dpkg is asked. */
async function find({ server: declared }: HookCluster, used: Outcome, answering = [server]) {
  const docker = fakeDocker([], (_, command) => {
    if (command[0] !== 'dpkg-query') return used;
    return ok(command.includes('postgresql-17-pgvector') ? `${library}/vector.so\n` : '/usr/lib/locale\n');
  });
  return findLostDependencies(declared, { containers: [server], answering, isBuilt: false }, { docker });
}

describe('the removal of a package', () => {
  const keeping = (...kept: string[]) => declare({ packages: kept, preloadLibraries }, 'i:2');
  const used = ok(extension('vector') + extension('hstore') + german);

  it('is refused with the extension or the database that needs it', async () => {
    expect((await find(keeping('locales-all'), used)).refusals).toEqual([
      `the new image lacks what the data uses: extension vector in database app needs ${library}/vector; keep ` +
        'postgresql-17-pgvector in packages (PGRAFT_PACKAGES), or drop what uses it first',
    ]);
    expect((await find(keeping('postgresql-17-pgvector'), used)).refusals).toEqual([
      expect.stringContaining('uses: database de needs the locale de_DE.UTF-8; keep locales-all'),
    ]);
  });

  it('is not refused for what is unused, or broken already', async () => {
    const broken = `${extension('vector', 'absent')}absent\tunread\t-\tde: database locale is incompatible\n`;
    expect(await find(keeping(), ok(extension('hstore') + broken))).toMatchObject({ refusals: [], unanswered: [] });
  });

  it.each([failed('no answer'), ok('absent\tunread\t-\tapp: too many clients\n')])(
    'waits for an answer from each database',
    async (answer) => {
      expect((await find(keeping(), answer)).unanswered).toEqual([expect.stringContaining('could not be checked')]);
    },
  );

  it('is unchecked when no server runs', async () => {
    expect((await find(keeping(), used, [])).unchecked).toEqual([expect.stringContaining('no server answers')]);
  });
});

describe('a new image with the same packages', () => {
  it.each([
    ['timescaledb-2.31.0', 'its package has a newer release'],
    ['postgis-3', 'add the package that has it'],
  ])('that lacks %s is refused with the way on', async (name, advice) => {
    const engine = { runContainer: async () => Promise.resolve(ok(extension(name, 'absent'))) } as unknown as Engine;
    const docker = { ...fakeDocker([], () => ok(extension(name))), engineOf: () => engine };
    const situation = { containers: [server], answering: [server], isBuilt: true };
    const { refusals } = await findLostDependencies(declare({ packages, preloadLibraries }, 'i:2').server, situation, {
      docker,
    });
    expect(refusals).toEqual([expect.stringContaining(advice)]);
  });
});

describe('a library that is no longer preloaded', () => {
  it('is refused while an extension needs that', async () => {
    const used = ok(extension('pg_stat_statements') + extension('pg_prewarm'));
    expect((await find(declare({ packages, preloadLibraries: [] }), used)).refusals).toEqual([
      expect.stringMatching(/^the library pg_stat_statements .* by extension pg_stat_statements in database app;/),
    ]);
  });
});
