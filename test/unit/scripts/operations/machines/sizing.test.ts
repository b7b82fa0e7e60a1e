import { describe, expect, it } from 'vitest';
import { sendSizing } from '../../../../../scripts/operations/machines/sizing.js';
import { clusterOn, dockerOver, prefix, threeMachines } from '../../fake-machines.js';
import { silentReport } from '../../fakes.js';
import { declared } from '../tls/world.js';

/** @param onThird the clusters of the servers on machine 3; undefined if it is dead */
async function told(onThird: string | undefined, cluster = clusterOn(threeMachines)) {
  const said: string[] = [];
  const docker = dockerOver(threeMachines, ({ id }, command) => {
    if (command.startsWith('ps --all')) return (id === 3 ? onThird : prefix)?.replace(/^(?=.)/gm, 'server\tid\t');
    said.push(`${id}: ${command.replace(/.*pgraft-node /, '')}`);
    return '';
  });
  await sendSizing(cluster, docker, { ...silentReport(), note: (line) => void said.push(line) });
  return said.sort();
}

describe('the servers of a new cluster', () => {
  it('take their machines if they are alone there', async () => {
    expect(await told(prefix)).toEqual(['1: sizing own', '2: sizing own', '3: sizing own']);
  });

  it('all stay small if one machine has a server of another cluster', async () => {
    expect(await told(`${prefix}\nshop`)).toEqual([
      ...['1: sizing shared', '2: sizing shared', '3: sizing shared'],
      expect.stringContaining('cluster shop has these machines too'),
    ]);
  });

  it('do not take a silent machine for an empty one', async () => {
    await expect(told(undefined)).rejects.toThrow(/machine 3.* does not answer/);
  });

  it('are told nothing without hosts', async () => {
    expect(await told(prefix, declared({}))).toEqual([]);
  });
});
