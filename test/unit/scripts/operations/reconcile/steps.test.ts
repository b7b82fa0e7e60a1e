/** Which steps run, and in which order. Here all are due, and do nothing; reconcile.test.ts has what they do. */
import { describe, expect, it, vi } from 'vitest';
import { siteRecord } from '../../../../../scripts/access/site.js';
import { reconcileBeforeDeploy } from '../../../../../scripts/operations/reconcile/reconcile.js';
import { steps } from '../../../../../scripts/operations/reconcile/steps.js';
import { recordOf, twoSites, type TwoSites } from '../sites/two-sites.js';

/** @param failing the name of a step that throws */
async function stepsOf(pass: (sites: TwoSites) => Promise<unknown>, failing?: string): Promise<string[]> {
  const sites = twoSites();
  const names: string[] = [];
  for (const step of steps) {
    vi.spyOn(step, 'isDue').mockReturnValue(true);
    vi.spyOn(step, 'apply').mockImplementation(async () => {
      await Promise.resolve();
      if (step.name === failing) throw new Error(names.join());
      names.push(step.name);
      return [];
    });
  }
  await pass(sites).finally(async () => sites.world.end());
  return names;
}

let ofLastStart: Promise<string[]> | undefined;
const ofStart = async () => (ofLastStart ??= stepsOf(async ({ world, east }) => world.start(east)));

describe('a step follows what it depends on', () => {
  it.each([
    ['version', 'declaration', 'an older program must be refused before it stores anything'],
    ['secrets', 'servers', 'an emptied server clones only with its secrets'],
    ['settings', 'restarts', 'a restart brings into force what was sent'],
    ['tls', 'servers', 'a server without its certificate reaches no other'],
    ['firewall', 'servers', 'wrong rules may keep the servers apart'],
    ['site', 'servers', 'a server that missed a promotion is no member'],
    ['records', 'backups', 'the sealed key has what the data needs'],
    ['backups', 'upgrade', 'an upgrade begins with a backup'],
    ['backups', 'stored passwords', 'a new archive lacks the passwords'],
    ['backups', 'first backup', 'there is none without an archive'],
    ['servers', 'upgrade', 'it needs every server'],
    ['servers', 'restarts', 'a restart must not cost the majority'],
    ['pause', 'servers', 'a server that cannot recover must not keep failover off'],
    ['servers', 'pause again', 'only a primary ends it'],
    ['pause again', 'restarts', 'a restart sets its own'],
    ['servers', 'catalog', 'it needs a primary'],
    ['access', 'catalog', 'a new role must not be open to all for a moment'],
    ['backups', 'architecture', 'commits must be archived during a long rebuild'],
    ['architecture', 'companions', 'their verdict fails while an index is left'],
    ['upgrade', 'companions', 'their verdict fails while an upgrade has tasks left'],
    ['upgrade', 'catalog', 'roles and databases are applied to the new version'],
    ['catalog', 'certificates', 'a certificate belongs to a role'],
    ['tls', 'authority', 'the volumes get the CA that the servers have'],
    ['catalog', 'credentials', 'a role that it creates has a new password'],
    ['first backup', 'first call', 'the calls begin after it'],
    ['preference', 'first call', 'a new primary calls only when it has archived'],
    ['restarts', 'preference', 'a restart moves the primary'],
    ['upgrade', 'preference', 'the new group has no preference'],
  ])('%s precedes %s: %s', async (first, second) => {
    expect((await ofStart()).filter((name) => name === first || name === second)).toEqual([first, second]);
  });

  it.each(['join', 'catalog', 'version'] as const)(
    '%s stores the declaration before it applies any of it',
    async (hook) => {
      const names = await stepsOf(async ({ world, east }) => world.hook(east, hook));
      expect(names.find((name) => name !== 'version')).toBe('declaration');
    },
  );

  it('and none follows one that has failed', async () => {
    await expect(stepsOf(async ({ world, east }) => world.hook(east, 'catalog'), 'access')).rejects.toThrow(
      /^declaration$/,
    );
  });
});

it('a failure that a step has put off ends the hook after its last step', async () => {
  const [first, last] = ['firewall', 'registry'].map((name) => steps.find((step) => step.name === name));
  await stepsOf(async ({ world, east }) => {
    if (first === undefined || last === undefined) throw new Error('a step is missing');
    vi.mocked(first.apply).mockImplementation(async (run) => {
      run.failure = new Error('put off');
      return Promise.resolve([]);
    });
    await expect(world.hook(east, 'version')).rejects.toThrow('put off');
    expect(last.apply).toHaveBeenCalled();
  });
});

describe('a hook runs its own steps', () => {
  it.each([
    [
      'join',
      'version declaration site backups begin empty tls pause again access architecture upgrade passwords stored passwords restarts extensions certificates',
      'version declaration site access certificates',
    ],
    ['catalog', 'declaration access catalog certificates', 'declaration access certificates'],
    [
      'version',
      'version declaration firewall site records heartbeat begin empty access architecture extensions catalog takeover images first backup preference first call registry',
      'version declaration firewall site records heartbeat access takeover images first call registry',
    ],
    ['protect', 'protection', 'protection'],
    ['pooler', 'companions', ''],
    ['exporter', 'companions', ''],
  ] as const)('%s: %s; without a primary: %s', async (hook, usual, passive) => {
    const sorted = (names: readonly string[]) => names.join(' ').split(' ').sort();
    expect(sorted(await stepsOf(async ({ world, east }) => world.hook(east, hook)))).toEqual(sorted([usual]));
    expect(sorted(await stepsOf(async ({ world, west }) => world.hook(west, hook)))).toEqual(sorted([passive]));
  });

  it('and start runs all', async () => {
    expect(await ofStart()).toHaveLength(steps.length);
  });

  it('and a cluster that needs a deploy gets only what that deploy may need', async () => {
    const pass = async ({ world, east }: TwoSites) =>
      world.command(east, async () => reconcileBeforeDeploy(east.declaration, world));
    expect(await stepsOf(pass)).toEqual(['secrets', 'firewall', 'backups', 'pause', 'architecture']);
  });
});

describe('no step runs (R46)', () => {
  const promotion = { id: 'a', source: 'east', stage: 'accepted' } as const;
  const demotion = { id: 'a', target: 'east', voters: [1, 2, 3] };

  it.each<[string, (sites: TwoSites) => unknown, string]>([
    [
      'for a standby cluster without standbyOf',
      ({ west }) => {
        west.redeclare({ standbyOf: undefined });
      },
      'a deploy never promotes a cluster',
    ],
    [
      'during a promotion',
      ({ west }) => {
        west.store(siteRecord, { ...recordOf(west), promotion });
      },
      'is not finished',
    ],
    [
      'for a demoted cluster without standbyOf',
      ({ west }) => {
        west.redeclare({ standbyOf: undefined });
        west.store(siteRecord, { demotion });
      },
      'is demoted in favour of',
    ],
  ])('%s', async (_, arrange, refusal) => {
    const pass = async (sites: TwoSites) => {
      arrange(sites);
      await expect(sites.world.hook(sites.west, 'version')).rejects.toThrow(refusal);
      await expect(sites.world.start(sites.west)).rejects.toThrow(refusal);
    };
    expect(await stepsOf(pass)).toEqual([]);
  });
});
