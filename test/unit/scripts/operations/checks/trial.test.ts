import { describe, expect, it } from 'vitest';
import type { HookCluster } from '../../../../../cluster/hook-input.js';
import { clusterTopology } from '../../../../../cluster/topology.js';
import type { Ended } from '../../../../../scripts/lib/shell.js';
import { repairLogins, trySettings } from '../../../../../scripts/operations/checks/trial.js';
import { container, failed, fakeDocker, fakeEngine, ok, silentReport } from '../../fakes.js';
import { openEngines } from '../../../../../scripts/access/engines.js';

const cluster: HookCluster = {
  ...clusterTopology({ nodes: 3, prefix: 'pgraft', postgresPort: 5432, raftPort: 7001, bindAddress: '127.0.0.1' }),
  definitions: {},
  server: { image: 'i:1', buildArguments: {}, memory: 512, environment: ['A=1'] },
  reloadable: "work_mem = '8MB'",
  limits: {},
  shrinkBelowMajority: false,
  protectData: false,
};

/** A Docker with `volumes`, whose containers end as given; `asked` receives their arguments. */
function toolsWith(
  volumes: string[],
  ended: Partial<Ended>,
  asked: (readonly string[])[] = [],
  containers = [container(1)],
) {
  const engine = fakeEngine((args) => {
    asked.push(args);
    return ended;
  });
  return { docker: { ...fakeDocker(containers, () => ok(), { volumes }), ...openEngines(engine) } };
}

async function tryWith(declared: typeof cluster, { docker }: ReturnType<typeof toolsWith>) {
  return trySettings(declared, await docker.objects(declared.prefix), docker);
}

describe('settings are tried', () => {
  it('without a network, with the memory of a server, and with the volume of the first that there is', async () => {
    const asked: string[][] = [];
    await tryWith(cluster, toolsWith(['pgraft-replica2-data', 'pgraft-replica1-data', 'other'], {}, asked));
    expect(asked).toHaveLength(1);
    const line = asked[0]?.join(' ');
    expect(line).toMatch(/^run --rm --interactive --network none /);
    expect(line).toMatch(
      / --memory 512m --memory-swap 512m --env A=1 --volume pgraft-replica1-data:\S+:ro i:1 try-settings$/,
    );
  });

  it('with the volume of every server, where each has certificates', async () => {
    const asked: string[][] = [];
    const tools = toolsWith(['pgraft-replica1-data', 'pgraft-primary-data'], {}, asked);
    await tryWith({ ...cluster, reloadable: "ssl = 'on'" }, tools);
    const volumes = asked.map((line) => line[line.indexOf('--volume') + 1]?.split(':')[0]);
    expect(volumes).toEqual(['pgraft-primary-data', 'pgraft-replica1-data']);
  });

  it('with every volume, where no container tells the version of the data', async () => {
    const asked: string[][] = [];
    await tryWith(cluster, toolsWith(['pgraft-replica1-data', 'pgraft-primary-data'], {}, asked, []));
    expect(asked).toHaveLength(2);
  });

  const tried = async (stderr: string) => tryWith(cluster, toolsWith([], { exitCode: 1, stderr }));

  it('and refused with the error of PostgreSQL', async () => {
    const error = "PostgreSQL does not start with ssl = 'on': no";
    expect(await tried(`pgraft-node: ${error}`)).toMatchObject({ refusals: [error], unanswered: [] });
  });

  it('and neither passed nor refused when the container fails', async () => {
    expect(await tried('docker: no such image')).toMatchObject({
      refusals: [],
      unanswered: ['the settings could not be tried: docker: no such image; see "docker info"'],
    });
  });
});

describe('servers that refuse logins', () => {
  it('get the settings early; other servers are skipped, and a failure is tolerated', async () => {
    const told: string[] = [];
    const notes: string[] = [];
    const docker = fakeDocker([container(1), container(2), container(3)], (name, [program], given) => {
      if (program === 'psql') return name === 'pgraft-primary' ? ok() : failed('could not access file "x"');
      told.push(`${name}: ${given}`);
      return name === 'pgraft-replica2' ? failed('pgraft-node: an older one') : ok();
    });
    const report = { ...silentReport(), note: (line: string) => notes.push(line) };
    await repairLogins(cluster, await docker.objects(cluster.prefix), { docker, report });
    expect(told).toEqual(["pgraft-replica1: work_mem = '8MB'\n", "pgraft-replica2: work_mem = '8MB'\n"]);
    expect(notes).toEqual(['pgraft-replica2, settings of PostgreSQL: an older one']);
  });
});
