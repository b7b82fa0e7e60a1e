import { describe, expect, it } from 'vitest';
import { extensionVersion } from '../../cluster/extension.js';
import { readHookCall } from '../../cluster/hook-input.js';
import type { HookName } from '../../cluster/hooks.js';
import { parseSettings } from '../../cluster/settings/sources.js';
import { clusterTopology } from '../../cluster/topology.js';
import { beginFirstDeploy, beginJoining, finishFirstDeploy } from '../../scripts/state/deploy-record.js';
import { type Block, resources, synthesize } from './synthesize.js';
import { programVersion } from '../../base/version.mjs';

interface Hook {
  readonly input: Block;
  readonly triggers_replace?: Block;
  readonly depends_on?: readonly string[];
  readonly provisioner: readonly [Provisioner, ...Provisioner[]];
}
interface Provisioner {
  readonly 'local-exec': LocalExec;
}
interface LocalExec {
  readonly when?: string;
  readonly command: string;
  readonly working_dir: string;
  readonly environment: Readonly<Record<string, string>>;
}

/** The parts of the marker run nothing. */
const hooksOf = (nodes: number) =>
  Object.fromEntries(
    Object.entries(resources(synthesize({ nodes }), 'terraform_data')).filter(([, block]) => 'provisioner' in block),
  ) as unknown as Readonly<Record<string, Hook>>;
const hook = (hooks: Readonly<Record<string, Hook>>, name: string): Hook => {
  const found = hooks[name];
  if (found === undefined) throw new Error(`the hook ${name} is not declared`);
  return found;
};
const command = ({ provisioner }: Hook): LocalExec => provisioner[0]['local-exec'];
const numbers = (count: number, first = 1) => Array.from({ length: count }, (_, index) => first + index);

describe('the hooks of three servers', () => {
  const hooks = hooksOf(3);

  it('are all nine slots of leave and roll, a trial and a check for each server, and those of the whole cluster', () => {
    const slots = numbers(9).flatMap((i) => [`leave${i}`, `roll${i}`]);
    const servers = numbers(3).flatMap((i) => [`trial${i}`, `check${i}`]);
    const expected = [...slots, ...servers, 'guard', 'join', 'identity', 'protect', 'version', 'veto', 'teardown'];
    expect(Object.keys(hooks).sort()).toEqual(expected.sort());
  });

  it.each([
    ['leave2', 'destroy'],
    ['roll2', 'destroy'],
    ['leave7', 'destroy'],
    ['roll7', 'destroy'],
    ['teardown', 'destroy'],
    ['trial2', undefined],
    ['check2', undefined],
    ['join', undefined],
    ['guard', undefined],
  ])('%s runs its command on %s', (name, when) => {
    expect(hook(hooks, name).provisioner).toHaveLength(name === 'guard' ? 2 : 1);
    expect(command(hook(hooks, name)).when).toBe(when);
    expect(command(hook(hooks, name)).working_dir).toBe('../../..');
    expect(command(hook(hooks, name)).command).toContain(`node scripts/hooks/run.mjs ${name.replace(/\d/, '')} $PPID`);
  });

  it('end with Sweep, when Guard goes, behind all containers', () => {
    const [, last] = hook(hooks, 'guard').provisioner;
    expect(last?.['local-exec']).toMatchObject({
      when: 'destroy',
      command: expect.stringContaining('node scripts/hooks/run.mjs sweep $PPID') as string,
    });
  });

  it('archive the last writes when Join is destroyed, only with backups', () => {
    expect(hook(hooks, 'join').provisioner).toHaveLength(1);
    expect(resources(synthesize({ nodes: 3, backup: true }), 'terraform_data')['join']?.['provisioner']).toMatchObject([
      {},
      { 'local-exec': { when: 'destroy', command: 'node scripts/hooks/run.mjs archive $PPID' } },
    ]);
  });

  it('configure poolers without waiting for a roll, or for new servers', () => {
    const declared = resources(synthesize({ nodes: 3, pooler: true }), 'terraform_data');
    expect(declared['pooler-resume']?.['depends_on']).toEqual(['docker_container.rw', 'docker_container.ro']);
    expect(declared['pooler-resume']?.['triggers_replace']).toMatchObject({ nodes: '1,2,3' });
    expect(declared['pooler']?.['depends_on']).toContain('terraform_data.pooler-resume');
  });

  it('check the ports of the poolers before those are removed', () => {
    expect(resources(synthesize({ pooler: true }), 'terraform_data')['pooler-resume']?.['provisioner']).toMatchObject([
      {},
      { 'local-exec': { when: 'destroy', command: 'node scripts/hooks/run.mjs pooler-check $PPID' } },
    ]);
  });

  it('refuse a newer cluster before anything that serves clients goes, and alone have the version', () => {
    const stack = synthesize({ nodes: 2, pooler: true, exporter: true, roles: { shop: {} } });
    const { version, ...others } = resources(stack, 'terraform_data');
    expect(version).toMatchObject({
      triggers_replace: {
        version: programVersion(),
        containers: '${docker_container.primary.id},${docker_container.replica1.id}',
      },
      provisioner: [
        {},
        { 'local-exec': { when: 'destroy', command: 'node scripts/hooks/run.mjs refuse-newer $PPID' } },
      ],
    });
    const before = ['pooler', 'exporter', 'catalog'].map((name) => `terraform_data.${name}`);
    expect(version?.['depends_on']).toEqual(['terraform_data.join', 'docker_image.node', ...before]);
    expect(JSON.stringify({ ...stack.resource, terraform_data: others })).not.toContain(programVersion());
  });

  it('refer in destroy provisioners to nothing but self', () => {
    const references = Object.values(hooks)
      .flatMap((one) => one.provisioner)
      .filter((provisioner) => provisioner['local-exec'].when === 'destroy')
      .flatMap((provisioner) => JSON.stringify(provisioner).match(/\$\{[^}]*\}/g) ?? []);
    expect(references).not.toEqual([]);
    for (const reference of references)
      expect(reference).toMatch(/^\$\{(jsonencode\(self\.input\)|self\.input\.present )/);
  });

  it('of slot 2 go before its container: leave, then roll', () => {
    expect(hook(hooks, 'roll2').depends_on).toEqual(['docker_container.replica1']);
    expect(hook(hooks, 'leave2').depends_on).toEqual(['docker_container.replica1', 'terraform_data.roll2']);
    expect(hook(hooks, 'check2').depends_on).toEqual(['docker_container.replica1']);
  });

  it('of an empty slot wait for no container', () => {
    expect(hook(hooks, 'roll7').depends_on).toEqual([]);
    expect(hook(hooks, 'leave7').depends_on).toEqual(['terraform_data.roll7']);
  });

  it('try the settings before the container is made, each for its own server', () => {
    const volumes = resources(synthesize({ nodes: 3 }), 'docker_volume');
    expect(volumes['replica1_data']?.['depends_on']).toEqual(['terraform_data.trial2']);
    expect(hook(hooks, 'trial2').depends_on).toEqual(['terraform_data.guard']);
  });

  it('run when what they watch changes', () => {
    const id = '${docker_container.replica1.id}';
    expect(hook(hooks, 'leave2').triggers_replace).toEqual({ present: 'yes' });
    expect(hook(hooks, 'leave7').triggers_replace).toEqual({ present: 'no' });
    expect(hook(hooks, 'roll2').triggers_replace).toEqual({ container: id });
    expect(hook(hooks, 'roll7').triggers_replace).toEqual({ container: '' });
    expect(hook(hooks, 'check2').triggers_replace).toEqual({ container: id });
    expect(hook(hooks, 'join').triggers_replace).toEqual({
      nodes: '1,2,3',
      leaves: numbers(9)
        .map((i) => `\${terraform_data.leave${i}.id}`)
        .join(','),
      extension: extensionVersion,
      settings: '',
    });
    expect(hook(hooks, 'teardown').triggers_replace).toBeUndefined();
  });

  it('end with join, after every check', () => {
    expect(hook(hooks, 'join').depends_on).toEqual(numbers(3).map((i) => `terraform_data.check${i}`));
  });

  it('have a teardown that waits only for the guard: a killed deploy is torn down, and a refused one is not', () => {
    expect(hook(hooks, 'teardown').depends_on).toEqual(['terraform_data.guard']);
    const waiting = Object.values(hooks).filter(({ depends_on: on }) => on?.includes('terraform_data.teardown'));
    expect(waiting).toEqual([hook(hooks, 'veto')]);
  });

  it('begin with the guard: the network and every trial, and so everything, come after it', () => {
    expect(hook(hooks, 'guard').depends_on ?? []).toEqual([]);
    const [network] = Object.values(resources(synthesize({ nodes: 3 }), 'docker_network'));
    expect(network?.['depends_on']).toEqual(['terraform_data.guard']);
  });

  it('have a guard that nothing replaces: all servers would go before the first new one came', () => {
    const guardOf = (context: Block) =>
      (resources(synthesize(context), 'terraform_data') as unknown as Record<string, Hook>)['guard'];
    for (const context of [{}, { nodes: 4 }, { postgresPort: 6001 }, { raftPort: 8001 }, { bindAddress: '0.0.0.0' }]) {
      const guard = guardOf(context);
      expect(guard?.input).toEqual({ hook: 'guard', prefix: 'pgraft' });
      expect(guard?.triggers_replace).toBeUndefined();
    }
  });

  it('have a guard that runs again after a first deploy that was killed, and keeps that number once there is a cluster', () => {
    const triggersAfter = (...steps: ((prefix: string, root: string) => void)[]) => {
      const cluster = synthesize({}, (root) => {
        for (const step of steps) step('pgraft', root);
      });
      return (resources(cluster, 'terraform_data') as unknown as Record<string, Hook>)['guard']?.triggers_replace;
    };
    expect(triggersAfter(beginFirstDeploy, finishFirstDeploy)).toBeUndefined();
    expect(triggersAfter(beginFirstDeploy)).toEqual({ attempt: '2' });
    expect(triggersAfter(beginFirstDeploy, beginJoining)).toBeUndefined();
    expect(triggersAfter(beginFirstDeploy, beginFirstDeploy, finishFirstDeploy)).toEqual({ attempt: '2' });
  });

  it('get an input that the scripts can read', () => {
    for (const [name, declared] of Object.entries(hooks)) {
      const known = JSON.stringify(declared.input).replaceAll(/\$\{docker_container\.\w+\.id\}/g, 'c0ffee');
      const environment = { ...command(declared).environment, PGRAFT_HOOK_INPUT: known };
      const call = readHookCall(name.replace(/\d/, '') as HookName, environment);
      expect(call.cluster).toMatchObject(clusterTopology(parseSettings({})));
      expect(call.cluster).toMatchObject({ reloadable: '', limits: {}, shrinkBelowMajority: false });
    }
  });
});

describe('when the number of servers changes from 3 to 5', () => {
  const three = hooksOf(3);
  const five = hooksOf(5);
  const stateOf = ({ input, triggers_replace: triggers }: Hook) => ({ input, triggers });

  it('the hooks of slots that stay as they are keep their state', () => {
    for (const slot of [1, 2, 3, 6, 9]) {
      for (const name of [`leave${slot}`, `roll${slot}`]) {
        expect(stateOf(hook(five, name))).toEqual(stateOf(hook(three, name)));
      }
    }
    expect(stateOf(hook(five, 'check1'))).toEqual(stateOf(hook(three, 'check1')));
    expect(stateOf(hook(five, 'teardown'))).toEqual(stateOf(hook(three, 'teardown')));
  });

  it('the slots that fill up and the join are replaced', () => {
    for (const name of ['leave4', 'roll4', 'leave5', 'roll5', 'join']) {
      expect(hook(five, name).triggers_replace).not.toEqual(hook(three, name).triggers_replace);
    }
  });

  it('every hook learns of the servers as they are to be', () => {
    for (const declared of Object.values(five)) {
      const cluster = JSON.parse(command(declared).environment['PGRAFT_HOOK_CLUSTER'] ?? '') as { nodes: unknown[] };
      expect(cluster.nodes).toHaveLength(5);
    }
  });
});
