import { describe, expect, it } from 'vitest';
import { removeOldImages } from '../../../../../scripts/operations/machines/old-images.js';
import { clusterOn, dockerOver, threeMachines } from '../../fake-machines.js';
import { silentReport } from '../../fakes.js';
import { declared } from '../tls/world.js';

const tagOf = (id: string) => `17-${id.repeat(12)}`;
const cluster = clusterOn(threeMachines);

/** The servers' images on machine 1, with ids of one hexadecimal digit. The other machines are dead. */
class Images {
  readonly tags = new Map<string, string>();
  readonly notes: string[] = [];
  /** Those of containers. */
  readonly used = new Set<string>();
  /** Left by builds of the servers' image, the newest first. */
  stages: string[] = [];
  /** The newest first. */
  ids: string[] = [];

  build(ids: string): this {
    for (const id of ids) {
      this.ids.unshift(id);
      this.tags.set(tagOf(id), id);
    }
    return this;
  }

  /** @returns the ids that are left, the oldest first */
  async deploy(id: string, prefix = 'shop'): Promise<string> {
    if (!this.ids.includes(id)) this.build(id);
    const docker = dockerOver(threeMachines, (machine, command) => (machine.id === 1 ? this.#run(command) : undefined));
    const report = { ...silentReport(), note: (line: string) => void this.notes.push(line) };
    const deployed = { ...cluster, prefix, server: { ...cluster.server, image: `ours:${tagOf(id)}` } };
    // In a deploy, a question that is asked again gets the earlier answer, unless something was changed since.
    await removeOldImages(deployed, docker, report);
    return this.ids.toReversed().join('');
  }

  #run(command: string) {
    const [, source, tag] = /^tag (\w) ours:(\S+)$/.exec(command) ?? [];
    if (source !== undefined && tag !== undefined) {
      this.tags.set(tag, source);
      return '';
    }
    if (/^image ls .* dangling=true .*label=pgraft\.stage=/.test(command))
      return command.endsWith('server') ? this.stages.join('\n') : '';
    const rowsOf = (id: string) => [...this.tags].flatMap(([name, of]) => (of === id ? `${id}\t${name}\n` : []));
    if (/^image ls .* ours$/.test(command)) return this.ids.flatMap(rowsOf).join('');
    const [, removed] = /^image rm (\w+)$/.exec(command) ?? [];
    if (removed === undefined) throw new Error(`neither forced nor pruned, but: docker ${command}`);
    if (this.used.has(removed)) return { exitCode: 1, stderr: 'conflict: image is being used by a container' };
    this.ids = this.ids.filter((id) => id !== removed);
    this.stages = this.stages.filter((id) => id !== removed);
    return '';
  }
}

/** @returns what is left after each deploy */
async function after(ids: string, images = new Images()): Promise<string[]> {
  const left: string[] = [];
  for (const id of ids) left.push(await images.deploy(id));
  return left;
}

describe('the old images of a machine', () => {
  it('go, but for the previous one, which also outlasts a deploy without changes', async () => {
    expect(await after('12334')).toEqual(['1', '12', '23', '23', '34']);
  });

  it('keep both when the cluster goes back, and the one that it ran last afterwards', async () => {
    expect(await after('1213')).toEqual(['1', '12', '12', '13']);
  });

  it('all stay until it is known which one ran before', async () => {
    expect(await after('34', new Images().build('12'))).toEqual(['123', '34']);
  });

  it("stay if another cluster has them, a container, or a tag of the user's", async () => {
    const images = new Images();
    for (const id of '12') await images.deploy(id, 'other');
    images.build('345').tags.set('mine', '3');
    images.used.add('4');
    expect(await after('67', images)).toEqual(['123456', '123467']);
  });

  it('do not include a newer one that is on its way into another cluster', async () => {
    expect(await after('12', new Images().build('123'))).toEqual(['123', '123']);
  });

  it("include the builder's stages, but for the newest", async () => {
    const images = Object.assign(new Images(), { stages: ['new', 'old', 'oldest'] });
    await images.deploy('1');
    expect(images.stages).toEqual(['new']);
  });

  it('stay with a warning where it does not answer', async () => {
    const images = new Images();
    await images.deploy('1');
    expect(images.notes.sort()).toEqual(
      [2, 3].map((id): unknown => expect.stringContaining(`warning: old images stay on machine ${id}`)),
    );
  });

  it("are not looked for on the user's own computer", async () => {
    const docker = dockerOver(threeMachines, () => expect.unreachable());
    await expect(removeOldImages(declared({}), docker, silentReport())).resolves.toBeUndefined();
  });
});
