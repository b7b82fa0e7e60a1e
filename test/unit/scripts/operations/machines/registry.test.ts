/** What test/hosts/registry.test.ts cannot bring about: other engines' words, several machines, and a race. */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { checkSettings } from '../../../../../cluster/settings/checks.js';
import { Engine } from '../../../../../scripts/access/engine.js';
import { enginesFor } from '../../../../../scripts/access/engines.js';
import type { Transport } from '../../../../../scripts/access/transport.js';
import { buildImage } from '../../../../../scripts/operations/machines/build-image.js';
import { reviewImages, shareImages } from '../../../../../scripts/operations/machines/compare-images.js';
import { pullImage } from '../../../../../scripts/operations/machines/registry.js';
import { lineReport } from '../../../../../scripts/lib/report.js';
import { clusterOn, prefix, threeMachines } from '../../fake-machines.js';

const repository = 'registry.example.com/team/pgraft';
const image = 'postgres-pgraft:17-0123456789ab';
const name = `${repository}:17-0123456789ab-amd64`;
const declared = clusterOn(threeMachines);
const cluster = { ...declared, server: { ...declared.server, image, repository } };
const ofDaemon = 'Error response from daemon: ';
const absent = `${ofDaemon}manifest for ${name} not found: manifest unknown: manifest unknown`;
const down = `${ofDaemon}Get "https://registry.example.com/v2/": dial tcp 192.0.2.9:443: connect: connection refused`;

/** Engines whose images are one layer each, and their registry. Engine 0 is this computer's. */
class World {
  readonly images = [0, 1, 2, 3].map(() => new Map<string, string>());
  readonly tags = new Map<string, string>();
  /** What a pull or a push prints on an engine, in place of its work. */
  readonly failures = new Map<number, { stderr: string; stdout?: string }>();
  /** These engines can create no container from an image that they have pulled. */
  readonly unpackNothing = new Set<number>();
  /** What an engine says of each image, in place of the truth. */
  inspection: object = {};
  readonly builders: number[] = [];
  readonly lines: string[] = [];
  readonly docker = enginesFor(prefix, threeMachines, ({ id }) => this.transport(id));
  readonly report = lineReport((line) => this.lines.push(line));
  duringBuild = () => undefined;

  async provide(): Promise<void> {
    const { docker, report } = this;
    await buildImage(cluster.server, { docker, report, local: new Engine('Docker', this.transport(0)) });
  }

  layers(): (string | undefined)[] {
    return this.images.slice(1).map((images) => images.get(image));
  }

  private transport(id: number): Transport {
    const run: Transport['run'] = (args) => {
      const { stdout = '', stderr = '' } = this.answer(id, args);
      return Promise.resolve({ exitCode: stderr === '' ? 0 : 1, signal: null, stdout, stderr, duration: 0 });
    };
    return { run } as Transport;
  }

  private answer(id: number, args: readonly string[]): { stdout?: string; stderr?: string } {
    const [images = new Map<string, string>(), last = ''] = [this.images[id], args.at(-1)];
    const put = (into: Map<string, string>, key: string, layer: string | undefined, stderr = 'no such image') => {
      if (layer !== undefined) into.set(key, layer);
      return layer === undefined ? { stderr } : {};
    };
    const [verb = ''] = args[0] === 'image' ? args.slice(1) : args;
    const inspected = JSON.stringify({ architecture: 'amd64', layers: [images.get(last)], ...this.inspection });
    switch (verb) {
      case 'version':
        return { stdout: 'amd64' };
      case 'inspect':
        if (!images.has(last)) return { stderr: `Error: No such image: ${last}` };
        return { stdout: args.includes('{{.Architecture}}') ? 'amd64' : inspected };
      case 'pull':
        return this.failures.get(id) ?? put(images, last, this.tags.get(last), absent);
      case 'push':
        return this.failures.get(id) ?? put(this.tags, last, images.get(last));
      case 'tag':
        return put(images, last, images.get(args[1] ?? ''));
      case 'build':
        this.builders.push(id);
        this.duringBuild();
        return put(images, image, `built on ${id}`);
      case 'run':
        return this.unpackNothing.has(id) ? { stderr: `docker: ${ofDaemon}content digest sha256:0a: not found` } : {};
      case 'rm':
        return images.delete(last) ? {} : { stderr: 'no such image' };
      default:
        throw new Error(`the fake has no docker ${args.join(' ')}`);
    }
  }
}

let world: World;

// images.test.ts has the copy, with its pipes
vi.mock('../../../../../scripts/operations/machines/copy-image.js', async (original) => ({
  ...(await original<object>()),
  copyImage(copied: string, { source, targets }: { source: Engine; targets: Engine[] }) {
    const imagesOf = ({ machine }: Engine) => world.images[machine?.id ?? 0];
    for (const target of targets) imagesOf(target)?.set(copied, imagesOf(source)?.get(copied) ?? 'nothing');
  },
}));

beforeEach(() => {
  world = new World();
  // a build avoids the primary's machine, and would find the primary of the cluster that runs in this checkout
  vi.stubEnv('PGRAFT_PREFIX', prefix);
});
afterEach(() => {
  vi.unstubAllEnvs();
});

describe("the registry's answer", () => {
  const noPlatform = 'no matching manifest for linux/amd64 in the manifest list entries: ';
  const ofPlatformTeam = name.replace('team', 'data-platform');
  const answerTo = async (stderr: string, stdout = '') => {
    world.failures.set(1, { stderr, stdout });
    return pullImage({ image, repository }, world.docker.engines[0]);
  };

  it.each([
    `manifest for ${name} not found: manifest unknown: manifest unknown`,
    `repository ${repository} not found: name unknown: repository name not known to registry`,
    'manifest unknown',
    'unknown: artifact team/pgraft:17-0123456789ab-amd64 not found',
    `failed to resolve reference "${name}": ${name}: not found`,
    `${noPlatform}failed to resolve reference "${ofPlatformTeam}": ${ofPlatformTeam}: not found`,
  ])('is "absent" for: %s', async (words) => {
    expect((await answerTo(ofDaemon + words)).kind).toBe('absent');
  });

  it.each([
    `pull access denied for ${repository}, repository does not exist or may require 'docker login': denied`,
    'unauthorized: authentication required',
    'toomanyrequests: too many requests',
    'received unexpected HTTP status: 503 Service Unavailable',
    'error parsing HTTP 404 response body: invalid character: "404 page not found"',
    'error after falling back to get manifest by tag: manifest unknown: manifest unknown',
    `failed to resolve reference "${name}": unexpected status from HEAD request to https://registry.example.com/v2/: 403 Forbidden`,
    'failed to copy: httpReadSeeker: failed open: content at https://registry.example.com/v2/ not found: not found',
    `${noPlatform}no match for platform in manifest: not found`,
  ])('is unknown for: %s', async (words) => {
    expect(await answerTo(ofDaemon + words)).toMatchObject({ kind: 'unknown', problem: words });
  });

  it('is unknown if the tag is there, and a part of its image is not', async () => {
    expect((await answerTo(absent, '17: Pulling from team/pgraft\n')).kind).toBe('unknown');
  });

  it("does not repeat the user's name from a URL", async () => {
    expect(await answerTo('Get "https://registry.example.com/token?account=ann&scope=x": EOF')).toMatchObject({
      problem: 'Get "https://registry.example.com/token": EOF',
    });
  });
});

describe('an image that no machine has', () => {
  it("is the registry's, not this computer's, also on a machine that cannot pull", async () => {
    world.tags.set(name, 'tested');
    world.images[0]?.set(image, 'local');
    world.failures.set(1, { stderr: down });
    await world.provide();
    expect([world.layers(), world.builders]).toEqual([['tested', 'tested', 'tested'], []]);
    expect([...(world.images[2]?.keys() ?? [])]).toEqual([image, 'postgres-pgraft:17']);
  });

  it('is copied to a machine that cannot unpack what it has pulled', async () => {
    world.tags.set(name, 'tested');
    world.unpackNothing.add(1);
    await world.provide();
    expect(world.lines.join()).toContain('the image is copied to machine 1');
  });

  it('stays on no machine, and is not built, if none can unpack it', async () => {
    world.tags.set(name, 'tested');
    for (const id of [1, 2, 3]) world.unpackNothing.add(id);
    await expect(world.provide()).rejects.toThrow(/starts no container: .*sha256:0a: not found; correct that, or /);
    expect([world.images.map(({ size }) => size), world.builders]).toEqual([[0, 0, 0, 0], []]);
  });

  it.each([
    [{ architecture: '', layers: null }, /has only a part of image .* update Docker; correct that, or /],
    [{ architecture: 'arm64' }, /not built for the processor architecture amd64; correct that, or /],
  ])('is refused with the cause if its inspection gives %j', async (inspection, cause) => {
    world.tags.set(name, 'tested');
    world.inspection = inspection;
    await expect(world.provide()).rejects.toThrow(cause);
  });

  it.each([
    [down, '"docker login registry.example.com"'],
    [
      `${ofDaemon}failed to fetch oauth token: tls: failed to verify certificate: x509: certificate signed by unknown authority`,
      "add the registry's CA to the machine's own trusted certificates",
    ],
  ])('is refused with a fix that fits: %s', async (stderr, fix) => {
    for (const id of [1, 2, 3]) world.failures.set(id, { stderr });
    await expect(world.provide()).rejects.toThrow(fix);
  });

  it('is built and pushed by a machine that reaches the registry', async () => {
    world.failures.set(1, { stderr: down });
    await world.provide();
    expect(new Set([...world.layers(), world.tags.get(name)])).toEqual(new Set(['built on 2']));
  });

  it("is this computer's if the registry lacks it, and a machine pushes that", async () => {
    world.images[0]?.set(image, 'local');
    world.failures.set(0, { stderr: down });
    await world.provide();
    expect(new Set([...world.layers(), world.tags.get(name)])).toEqual(new Set(['local']));
  });

  it("is another deploy's if that has pushed it during the build", async () => {
    world.duringBuild = () => void world.tags.set(name, 'faster');
    await world.provide();
    expect(new Set([...world.layers(), world.tags.get(name)])).toEqual(new Set(['faster']));
  });

  it('stays on no machine if the registry goes down during the build', async () => {
    world.duringBuild = () => void world.failures.set(1, { stderr: down });
    await expect(world.provide()).rejects.toThrow(/^no server was changed: .* cannot push it: .*connection refused/);
    expect([world.layers(), world.tags.size]).toEqual([[undefined, undefined, undefined], 0]);
  });
});

describe('an image that a machine has', () => {
  it('is copied to a new machine, whatever the registry has', async () => {
    world.tags.set(name, 'other');
    world.images[1]?.set(image, 'running');
    await world.provide();
    expect(world.layers()).toEqual(['running', 'running', 'running']);
  });

  it('is named with each machine whose bytes differ, also one that cannot pull', async () => {
    world.tags.set(name, 'tested');
    for (const [id, layer] of ['', 'own', 'tested', 'own'].entries()) world.images[id]?.set(image, layer);
    world.failures.set(1, { stderr: down });
    const remarks = await reviewImages(cluster, world.docker);
    expect(remarks).toEqual([expect.stringMatching(/ on machine 1 \S+, machine 3 \S+ has other bytes than /)]);
    await shareImages(cluster, world.docker, world.report);
    expect([world.layers(), world.tags.get(name)]).toEqual([['own', 'tested', 'own'], 'tested']);
  });

  it('is not called the same while the registry is down', async () => {
    world.images[1]?.set(image, 'running');
    world.failures.set(1, { stderr: down });
    const remarks = await reviewImages(cluster, world.docker);
    expect(remarks).toEqual([expect.stringMatching(/^Warning: image \S+ was not compared .*connection refused/)]);
  });
});

describe('the setting', () => {
  it.each([repository, 'localhost:5000/pgraft', 'docker.io/team/pg_raft-2'])('may be %s', (imageRepository) => {
    expect(checkSettings({ imageRepository }, 'test').imageRepository).toBe(imageRepository);
  });

  it.each([
    ['team/pgraft', 'does not begin with the host name of a registry'],
    ['registry.example.com', 'names no repository'],
    [`https://${repository}`, 'a URL'],
    [`ann@${repository}`, 'run docker login'],
    [`${repository}:17`, 'has a tag or a digest'],
    [`${repository}/`, 'small letters'],
    ['registry.example.com/Team', 'small letters'],
  ])('may not be %s', (imageRepository, cause) => {
    expect(() => checkSettings({ imageRepository }, 'test')).toThrow(cause);
  });
});
