import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { loadSettings } from '../../../cluster/settings/load.js';
import { embeddedProvider, mirrorDirectory, pluginPlace } from '../../../base/docker-provider.mjs';
import { mirroredBuild } from '../../../setup/conda.mjs';
import { sourceHash } from '../../../setup/embedded.mjs';
import { readEnvFile, updateEnvFile } from '../../../base/env-file.mjs';
import { missingMirror } from '../../../setup/plugins.mjs';
import { ensureProvider, forgetOtherBuilds, lacksProvider } from '../../../setup/provider.mjs';

const real = 'registry.terraform.io/kreuzwerker/docker';
const embedded = 'pgraft.local/embedded/docker';

function writeState(path: string, address: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, JSON.stringify({ resources: [{ provider: `provider["${address}"]`, instances: [{}] }] }));
}

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'pgraft-setup-'));
});

afterEach(() => {
  rmSync(directory, { recursive: true });
});

describe('where the Docker provider comes from', () => {
  const inReach = async () => Promise.resolve({ reachable: true } as const);
  const outOfReach = async () => Promise.resolve({ reachable: false, why: 'no route' } as const);
  const notAsked = () => {
    throw new Error('the registry was asked');
  };
  const context = (dockerProvider: string) => {
    writeFileSync(join(directory, 'cdktf.json'), JSON.stringify({ context: { dockerProvider } }));
  };
  const home = () => join(directory, 'home');
  const calls = () => join(directory, 'calls');
  const install = `mkdir -p "$5/plugins" && echo real > "$5/plugins/terraform-provider-docker_v3.9.0"`;
  /** Puts a stand-in for micromamba or conda on the PATH. */
  const manager = (name: string, script = install) => {
    const text = `#!/bin/sh\nPATH=/usr/bin:/bin\necho "$*" >> '${calls()}'\n${script}\n`;
    writeFileSync(join(directory, name), text, { mode: 0o755 });
  };
  const deploy = (prefix: string, address: string) => {
    writeState(join(directory, '.pgraft', prefix, 'terraform.cluster.tfstate'), address);
  };
  let notes: string[];
  let builds: number;
  const setUp = async (reachable: typeof inReach | typeof outOfReach, environment = {}) =>
    ensureProvider(directory, (line) => notes.push(line), {
      environment,
      reachable,
      embedded: async () => Promise.resolve({ done: 'built', build: String((builds += 1)) }),
    });
  const fromConda = { PGRAFT_DOCKER_PROVIDER: 'registry', TERRAFORM_PROVIDER_FROM: 'conda-forge' };
  const lastResort = { PGRAFT_DOCKER_PROVIDER: 'embedded', TERRAFORM_PROVIDER_FROM: 'embedded' };

  beforeEach(() => {
    [notes, builds] = [[], 0];
    vi.stubEnv('HOME', home()).stubEnv('PATH', directory).stubEnv('TF_CLI_CONFIG_FILE', '');
  });
  afterEach(() => {
    vi.unstubAllEnvs();
  });

  test('is the registry where it can be reached, and that is remembered', async () => {
    manager('micromamba');
    expect(await setUp(inReach)).toBe('from the registry (it can be reached, remembered in .env)');
    expect(readEnvFile(directory)).toEqual({ PGRAFT_DOCKER_PROVIDER: 'registry', TERRAFORM_PROVIDER_FROM: 'registry' });
    expect(await setUp(notAsked)).toBe('from the registry (remembered in .env)');
    expect([builds, existsSync(calls())]).toEqual([0, false]);
  });

  test.each(['micromamba', 'mamba', 'conda'])('is otherwise conda-forge, and no other channel, by %s', async (name) => {
    manager(name);
    expect(await setUp(outOfReach)).toBe('from conda-forge (the registry cannot be reached: no route)');
    expect(await setUp(notAsked)).toBe('from conda-forge (remembered in .env)');
    expect(readEnvFile(directory)).toEqual(fromConda);
    expect(readFileSync(calls(), 'utf8')).toMatch(
      /^create .* --override-channels --channel conda-forge terraform-provider-docker=3\.9\.0\n$/,
    );
    for (const host of ['registry.terraform.io', 'registry.opentofu.org']) {
      const { program } = pluginPlace(mirrorDirectory(), `${host}/kreuzwerker/docker`, '3.9.0');
      expect(readFileSync(program, 'utf8')).toBe('real\n');
    }
    // in plugins/ it would hide every other version from other projects
    expect(readdirSync(join(home(), '.terraform.d'))).toEqual(['pgraft-mirror']);
    expect(builds).toBe(0);
  });

  test('is conda-forge again after the home directory was wiped', async () => {
    manager('micromamba');
    await setUp(outOfReach);
    rmSync(home(), { recursive: true });
    expect(await setUp(outOfReach)).toMatch(/^from conda-forge/);
    expect(mirroredBuild()).toBeDefined();
  });

  test.each([
    ['there is no conda', undefined, 'none of micromamba, mamba, conda is on the PATH'],
    ['conda fails', 'echo nothing provides it >&2; exit 1', 'nothing provides it'],
    ['its package is empty', 'mkdir "$5"', 'has no provider'],
  ])('is the embedded one, with a note, where %s', async (_, script, note) => {
    if (script !== undefined) manager('conda', script);
    expect(await setUp(outOfReach)).toBe('embedded (the registry cannot be reached: no route), built');
    expect(notes.at(-1)).toContain(note);
    expect(readEnvFile(directory)).toEqual(lastResort);
  });

  test('is no longer the embedded one once conda is there, unless a cluster uses it', async () => {
    await setUp(outOfReach);
    manager('micromamba');
    deploy('shop', embedded);
    expect(await setUp(notAsked)).toBe('embedded (a cluster here uses it), built');
    rmSync(join(directory, '.pgraft'), { recursive: true });
    expect(await setUp(outOfReach)).toMatch(/^from conda-forge/);
    expect(readEnvFile(directory)).toEqual(fromConda);
  });

  test('is lacking for a cluster whose mirror is gone', async () => {
    manager('micromamba');
    await setUp(outOfReach);
    deploy('shop', real);
    expect(lacksProvider(directory, {})).toBe(false);
    rmSync(home(), { recursive: true });
    expect(lacksProvider(directory, {})).toBe(true);
  });

  test('is lacking for a cluster whose embedded provider is that of another version', () => {
    const { code, place } = embeddedProvider();
    mkdirSync(dirname(place.program), { recursive: true });
    writeFileSync(place.program, '');
    writeFileSync(place.stamp, 'of an older version');
    expect(lacksProvider(directory, {})).toBe(false);
    deploy('shop', embedded);
    expect(lacksProvider(directory, {})).toBe(true);
    writeFileSync(place.stamp, sourceHash(code));
    expect(lacksProvider(directory, {})).toBe(false);
  });

  test('is not conda-forge where the CLI configuration would hide its mirror', async () => {
    manager('micromamba');
    mkdirSync(home());
    writeFileSync(join(home(), '.terraformrc'), 'provider_installation {\n  direct {}\n}\n');
    expect(await setUp(outOfReach)).toMatch(/^embedded/);
    expect(notes.at(-1)).toContain(`path = "${mirrorDirectory()}"`);
  });

  test('becomes the embedded one when the mirror cannot be installed again, unless a cluster needs it', async () => {
    updateEnvFile(directory, fromConda);
    deploy('shop', real);
    await expect(setUp(outOfReach)).rejects.toThrow('the provider is no longer installed');
    expect(readEnvFile(directory)).toEqual(fromConda);
    rmSync(join(directory, '.pgraft'), { recursive: true });
    expect(await setUp(outOfReach)).toMatch(/^embedded/);
    expect(readEnvFile(directory)).toMatchObject({ PGRAFT_DOCKER_PROVIDER: 'embedded' });
  });

  test('stays the embedded one for a cluster that uses it, also when .env is gone', async () => {
    deploy('shop', embedded);
    expect(await setUp(notAsked)).toBe('embedded (a cluster here uses it), built');
    expect(readEnvFile(directory)).toEqual(lastResort);
  });

  test('is both where new clusters get another one than an old cluster has', async () => {
    deploy('shop', embedded);
    expect(await setUp(inReach, { PGRAFT_DOCKER_PROVIDER: 'registry' })).toMatch(/^from the registry/);
    expect(builds).toBe(1);
  });

  test('is not claimed, and not replaced, where a cluster uses the real one and nothing can be reached', async () => {
    deploy('shop', real);
    expect(await setUp(outOfReach)).toBe('not checked, because the registry cannot be reached: no route');
    expect([builds, readEnvFile(directory)]).toEqual([0, {}]);
  });

  test.each([
    ['registry', 'from conda-forge'],
    ['embedded', 'embedded (chosen in cdktf.json)'],
  ])('is %s when cdktf.json says so, which no remembered answer hides', async (choice, said) => {
    manager('micromamba');
    context(choice);
    expect(await setUp(outOfReach)).toContain(said);
    expect(readEnvFile(directory)).not.toHaveProperty('PGRAFT_DOCKER_PROVIDER');
  });

  test('says when an answer remembered before wins over cdktf.json', async () => {
    updateEnvFile(directory, { PGRAFT_DOCKER_PROVIDER: 'embedded' });
    context('registry');
    expect(await setUp(notAsked)).toBe('embedded (remembered in .env, which wins over registry in cdktf.json), built');
  });

  test('is the environment’s choice above all, unless that is empty', async () => {
    context('embedded');
    expect(await setUp(inReach, { PGRAFT_DOCKER_PROVIDER: 'registry' })).toMatch(/^from the registry/);
    expect(await setUp(notAsked, { PGRAFT_DOCKER_PROVIDER: '' })).toMatch(/^embedded/);
  });

  test('is refused when there is no such provider', async () => {
    context('mine');
    await expect(setUp(notAsked)).rejects.toThrow(
      'dockerProvider is "mine" (chosen in cdktf.json); make it registry or embedded',
    );
  });
});

describe('the provider in the settings', () => {
  const state = () => join(directory, '.pgraft', 'pgraft', 'terraform.cluster.tfstate');
  const given = (choice: string) => loadSettings(directory, { PGRAFT_DOCKER_PROVIDER: choice }).dockerProvider;

  test.each([
    [embedded, 'registry', 'embedded'],
    [real, 'embedded', 'registry'],
    ['registry.opentofu.org/kreuzwerker/docker', 'embedded', 'registry'],
  ])('is that of the state: %s, though %s is chosen', (address, choice, kept) => {
    writeState(state(), address);
    expect(given(choice)).toBe(kept);
  });

  test('is that of the backup of a truncated state, and the chosen one after a destroy', () => {
    writeState(`${state()}.backup`, embedded);
    writeFileSync(state(), '{"resour');
    expect(given('registry')).toBe('embedded');
    writeFileSync(state(), '{"resources": []}');
    expect(given('registry')).toBe('registry');
  });
});

describe('Terraform’s checksums of the embedded provider', () => {
  test('are forgotten for every cluster when another build takes its place, and only then', () => {
    const files = ['cdktf.out/stacks/cluster', 'cdktf.out/stacks/image', '.pgraft/two/cdktf.out/stacks/cluster'].map(
      (stack) => join(directory, stack, '.terraform.lock.hcl'),
    );
    const write = () => {
      for (const file of files) {
        mkdirSync(dirname(file), { recursive: true });
        writeFileSync(file, '');
      }
    };
    write();
    forgetOtherBuilds(directory, 'first');
    expect(files.filter((file) => existsSync(file))).toEqual([]);
    write();
    forgetOtherBuilds(directory, 'first');
    expect(files.filter((file) => existsSync(file))).toEqual(files);
    forgetOtherBuilds(directory, 'second');
    expect(files.filter((file) => existsSync(file))).toEqual([]);
  });
});

describe('the embedded provider', () => {
  test('lies where Terraform looks by itself, its stamp outside of what Terraform checks', () => {
    expect(pluginPlace('/home/me/.terraform.d/plugins', embedded, '3.9.0', 'linux', 'x64')).toEqual({
      program:
        '/home/me/.terraform.d/plugins/pgraft.local/embedded/docker/3.9.0/linux_amd64/terraform-provider-docker_v3.9.0',
      stamp: '/home/me/.terraform.d/plugins/pgraft.local/embedded/docker/3.9.0/linux_amd64.source',
    });
    expect(pluginPlace('/h', 'a/b/c', '1.0.0', 'darwin', 'arm64').program).toContain('/darwin_arm64/');
  });

  test('is stale when its code changes, not when its tests do', () => {
    mkdirSync(join(directory, 'internal'));
    const write = (file: string, content: string) => {
      writeFileSync(join(directory, file), content);
    };
    write('go.mod', 'module x');
    write('internal/a.go', 'package a');
    const before = sourceHash(directory);

    write('internal/a_test.go', 'package a');
    write('README.md', 'text');
    expect(sourceHash(directory)).toBe(before);
    write('internal/a.go', 'package b');
    const changed = sourceHash(directory);
    expect(changed).not.toBe(before);
    write('internal/b.go', '');
    expect(sourceHash(directory)).not.toBe(changed);
  });
});

describe("Terraform's CLI configuration", () => {
  const address = embedded;
  const plugins = () => join(directory, '.terraform.d', 'plugins');

  test.each([
    ['there is no configuration', undefined],
    ['it is about other things', 'plugin_cache_dir = "/cache"\n'],
    ['the block is a comment', '# provider_installation {\n# }\n'],
    [
      'the block names the directory',
      'provider_installation {\n  filesystem_mirror {\n    path = "/root/.terraform.d/plugins"\n  }\n}\n',
    ],
  ])('Terraform finds the embedded provider where %s', (_, text) => {
    if (text !== undefined) writeFileSync(join(directory, '.terraformrc'), text);
    expect(missingMirror(address, plugins(), { environment: {}, home: directory })).toBeUndefined();
  });

  test('what hides the embedded provider is named, with what to add', () => {
    const file = join(directory, 'company.tfrc');
    writeFileSync(file, 'provider_installation {\n  network_mirror {\n    url = "https://mirror.example/"\n  }\n}\n');
    expect(missingMirror(address, plugins(), { environment: { TF_CLI_CONFIG_FILE: file }, home: directory })).toBe(
      `Terraform will not find it, because of provider_installation in ${file}: add a filesystem_mirror block there, ` +
        `with path = "${directory}/.terraform.d/plugins" and include = ["${address}"], and exclude that address in the other blocks`,
    );
  });

  test('is .tofurc for OpenTofu', () => {
    writeFileSync(join(directory, '.tofurc'), 'provider_installation {\n  direct {}\n}\n');
    const machine = { environment: { TERRAFORM_BINARY_NAME: 'tofu' }, home: directory };
    expect(missingMirror(address, plugins(), machine)).toContain(join(directory, '.tofurc'));
  });
});
