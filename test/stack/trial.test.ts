import { describe, expect, it } from 'vitest';
import { readHookCall } from '../../cluster/hook-input.js';
import { type Block, resources, synthesize } from './synthesize.js';

interface Trial {
  readonly input: Block;
  readonly triggers_replace: { readonly settings: string };
  readonly provisioner: readonly [
    { readonly 'local-exec': { readonly environment: Readonly<Record<string, string>> } },
  ];
}

const trialOf = (context: Block = {}) => resources(synthesize(context), 'terraform_data')['trial1'] as unknown as Trial;

describe('the trial', () => {
  it('runs again only for changes that affect PostgreSQL', () => {
    const plain = trialOf().triggers_replace.settings;
    const hears: Block[] = [
      { postgresSettings: { work_mem: '8MB' } },
      { postgresSettings: { shared_buffers: '64MB' } },
      { preloadLibraries: [] },
      { packages: ['postgresql-17-cron'] },
      { memory: 512 },
    ];
    for (const context of hears) expect(trialOf(context).triggers_replace.settings).not.toBe(plain);
    for (const context of [{ nodes: 5 }, { postgresPort: 6001 }, { protectData: true }]) {
      expect(trialOf(context).triggers_replace.settings).toBe(plain);
    }
  });

  it('gets what the first server will have', () => {
    const trial = trialOf({ memory: 512, postgresSettings: { work_mem: '8MB', 'a.b': '${x}', max_connections: 50 } });
    const { environment } = trial.provisioner[0]['local-exec'];
    const { cluster } = readHookCall('trial', { ...environment, PGRAFT_HOOK_INPUT: JSON.stringify(trial.input) });
    expect(cluster.server).toMatchObject({
      memory: 512,
      image: expect.stringMatching(/^postgres-pgraft:17-/) as string,
      environment: expect.arrayContaining(["PGRAFT_POSTGRES_SETTINGS=max_connections = '50'"]) as string[],
    });
    expect(cluster.reloadable).toBe("a.b = '$${x}'\nwork_mem = '8MB'");
  });
});
