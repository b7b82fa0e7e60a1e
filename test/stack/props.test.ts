/** What CDKTF users expect of a construct's props. */
import { join } from 'node:path';
import { Network } from '@cdktf/provider-docker/lib/network/index.js';
import { DockerProvider, type DockerProviderConfig } from '@cdktf/provider-docker/lib/provider/index.js';
import { App, HttpBackend, LocalBackend, TerraformStack, TerraformVariable, Token } from 'cdktf';
import { describe, expect, it } from 'vitest';
import { PgraftCluster } from '../../constructs/pgraft-cluster.js';
import type { PgraftClusterProps } from '../../constructs/props.js';
import { addressesIn, synthesizeOwn, writeState } from './own-stack.js';
import { resources, type Block, type Template } from './synthesize.js';

const everything = { nodes: 2, pooler: true, exporter: true, backup: true };
const host = 'unix:///run/prod.sock';

const blocksOf = ({ resource }: Template, kind: RegExp): Block[] =>
  Object.entries(resource).flatMap(([type, named]) => (kind.test(type) ? Object.values(named) : []));

/** The different values that the provisioners of `hooks` have for `variable`. */
function valuesOf(variable: string, hooks: readonly (Block | undefined)[]): unknown[] {
  const provisioners = hooks.flatMap(
    (hook) => (hook?.['provisioner'] ?? []) as { 'local-exec': { environment: Block } }[],
  );
  return [...new Set(provisioners.map((one) => one['local-exec'].environment[variable]))];
}

it('synthesis warns of allowFrom 0.0.0.0, and declares that one address', () => {
  const synthesized = (range: string) =>
    synthesizeOwn((stack) => new PgraftCluster(stack, 'db', { allowFrom: [range] }));
  const [bare, exact] = [synthesized('0.0.0.0'), synthesized('0.0.0.0/32')];
  expect(bare.warnings).toEqual([expect.stringContaining('write 0.0.0.0/0')]);
  expect(exact.warnings).toEqual([]);
  expect(bare.text).toContain('0.0.0.0/32');
});

const enginesOf = (template: Template) =>
  valuesOf('PGRAFT_HOOK_ENGINE', blocksOf(template, /^terraform_data$/)).map((text): unknown =>
    JSON.parse(String(text)),
  );

describe('the provider', () => {
  const withDefault = (config: (stack: TerraformStack) => DockerProviderConfig) =>
    synthesizeOwn((stack) => [new PgraftCluster(stack, 'shop'), new DockerProvider(stack, 'docker', config(stack))]);

  it('that is given has every Docker resource, and its engine every hook', () => {
    const template = synthesizeOwn((stack) => {
      new DockerProvider(stack, 'docker', { host: 'unix:///run/other.sock' });
      const provider = new DockerProvider(stack, 'prod', { alias: 'prod', host });
      return new PgraftCluster(stack, 'shop', { ...everything, provider }).credentials;
    });
    expect([...new Set(blocksOf(template, /^docker_/).map((block) => block['provider']))]).toEqual(['docker.prod']);
    expect(blocksOf(template, /^terraform_data$/).filter((block) => 'provider' in block)).toEqual([]);
    expect(enginesOf(template)).toEqual([{ host }]);
  });

  it.each([
    [{}, {}],
    [{ context: 'lima' }, { context: 'lima' }],
    [
      { host: 'tcp://localhost:2376', certPath: '/etc/tls' },
      { host: 'tcp://localhost:2376', certPath: '/etc/tls' },
    ],
    [{ certPath: 'tls' }, { certPath: expect.stringMatching(/^\.\.\/.*\/stacks\/platform\/tls$/) as string }],
  ])('without an alias is the default, also if it is declared later: %j', (config, engine) => {
    expect(enginesOf(withDefault(() => config))).toEqual([engine]);
  });

  it('is the implicit one, with a warning, if all have an alias', () => {
    const template = withDefault(() => ({ alias: 'prod', host }));
    expect(blocksOf(template, /^docker_/).filter((block) => 'provider' in block)).toEqual([]);
    expect(enginesOf(template)).toEqual([{}]);
    expect(template.warnings).toEqual([expect.stringContaining('has an alias (platform/docker)')]);
  });

  const variable = (stack: TerraformStack) => new TerraformVariable(stack, 'v', {}).stringValue;
  it.each<[string, (stack: TerraformStack) => DockerProviderConfig, unknown[]]>([
    ['a token as its host', (stack) => ({ host: variable(stack) }), []],
    ['an expression as its host', () => ({ host: '${var.host}' }), []],
    ['a token as its context', (stack) => ({ context: variable(stack) }), []],
    ['a token as its certPath', (stack) => ({ host, certPath: variable(stack) }), []],
    [
      'its key inline',
      () => ({ host, certMaterial: 'c', keyMaterial: 'k' }),
      [expect.stringContaining('certMaterial')],
    ],
  ])('with %s leaves the hooks to the docker command, and tells them where the state is', (_, config, warnings) => {
    const template = withDefault(config);
    expect(enginesOf(template)).toEqual([{ unknownIn: expect.stringMatching(/\/stacks\/platform$/) as string }]);
    expect(template.warnings).toEqual(warnings);
  });

  it.each([{}, { certMaterial: 'c', keyMaterial: 'k' }])('is refused if it is remote: %j', (config) => {
    expect(() => withDefault(() => ({ ...config, host: 'ssh://me@db.invalid' }))).toThrow(
      /^the Docker engine ssh:.* is on another machine/,
    );
  });

  it('is refused if it is none, or that of another stack', () => {
    const given = (provider: (stack: TerraformStack) => object) => () =>
      synthesizeOwn((stack) => new PgraftCluster(stack, 'shop', { provider: provider(stack) as DockerProvider }));
    expect(given(() => ({ alias: 'prod' }))).toThrow('provider (PgraftCluster shop): not a Docker provider');
    expect(given((stack) => new DockerProvider(new TerraformStack(App.of(stack), 'other'), 'docker'))).toThrow(
      'other/docker is in another stack',
    );
  });
});

describe('dependsOn', () => {
  const declared = (prepare: (stack: TerraformStack, directory: string) => unknown = () => undefined) =>
    synthesizeOwn((stack, directory) => {
      const dependsOn = [new Network(stack, 'store', { name: 'store' })];
      return [new PgraftCluster(stack, 'shop', { ...everything, dependsOn }).credentials, prepare(stack, directory)];
    });
  /** The addresses that wait for the dependency, directly or not. */
  function waiting(template: Template): string[] {
    const found = new Set(['docker_network.store']);
    for (const awaited of found) {
      for (const address of addressesIn(template)) {
        const [type = '', name = ''] = address.split('.');
        const text = JSON.stringify(resources(template, type)[name]);
        if (text.includes(`"${awaited}"`) || text.includes(`\${${awaited}.`)) found.add(address);
      }
    }
    return [...found];
  }
  const afterGuard = (instance: object) => (stack: TerraformStack, directory: string) => {
    new LocalBackend(stack, { path: '../../own.tfstate' });
    writeState(join(directory, '../../own.tfstate'), 'shop-guard', 'shop', instance);
  };

  it.each<[string, Parameters<typeof declared>[0]]>([
    ['without a state', undefined],
    ['after its guard has failed', afterGuard({ status: 'tainted' })],
    ['with a state that is not local', (stack) => new HttpBackend(stack, { address: 'http://localhost/state' })],
  ])('precedes every Docker resource of a cluster %s', (_, prepare) => {
    const template = declared(prepare);
    const docker = addressesIn(template).filter((address) => address.startsWith('docker_'));
    expect(waiting(template)).toEqual(expect.arrayContaining(docker));
  });

  it('holds up no server of a deployed cluster, but is still destroyed after Join', () => {
    const addresses = waiting(declared(afterGuard({})));
    expect(addresses.filter((address) => address.startsWith('docker_container.'))).toEqual([]);
    expect(addresses).toContain('terraform_data.shop-join');
  });

  it('takes no addresses as text', () => {
    const props = { dependsOn: ['docker_network.store'] } as unknown as PgraftClusterProps;
    expect(() => synthesizeOwn((stack) => new PgraftCluster(stack, 'shop', props))).toThrow(
      'dependsOn (PgraftCluster shop): not a list of resources',
    );
  });
});

describe('a token', () => {
  it.each<[string, (variable: TerraformVariable) => object]>([
    ['nodes', ({ numberValue }) => ({ nodes: numberValue })],
    ['prefix', ({ stringValue }) => ({ prefix: `shop-${stringValue}` })],
    ['home', ({ stringValue }) => ({ home: stringValue })],
    ['protectData', ({ booleanValue }) => ({ protectData: booleanValue })],
    ['packages', ({ listValue }) => ({ packages: listValue })],
    ['packages', ({ listValue }) => ({ packages: ['jq', ...listValue] })],
    ['preloadLibraries', ({ stringValue }) => ({ preloadLibraries: ['auto_explain', stringValue] })],
    ['backup.s3.bucket', ({ stringValue }) => ({ backup: { s3: { bucket: stringValue, endpoint: 'store' } } })],
    ['postgresSettings', ({ stringValue }) => ({ postgresSettings: { [stringValue]: 'on' } })],
    ['postgresSettings', (variable) => ({ postgresSettings: Token.asStringMap(variable.value) })],
    [
      'memory, postgresSettings.work_mem, postgresSettings.max_connections',
      ({ stringValue, numberValue }) => ({
        memory: numberValue,
        postgresSettings: { work_mem: stringValue, max_connections: numberValue },
      }),
    ],
  ])('in %s gets one error', (names, props) => {
    const declare = (stack: TerraformStack) =>
      new PgraftCluster(stack, 'shop', props(new TerraformVariable(stack, 'v', {})));
    expect(() => synthesizeOwn(declare)).toThrow(
      expect.objectContaining({
        mistakes: [expect.stringMatching(`^${names} \\(PgraftCluster shop\\): a token.* known at synthesis`) as string],
      }),
    );
  });
});

describe('the default prefix', () => {
  const networkOf = (id: string) =>
    Object.keys(
      resources(
        synthesizeOwn((stack) => new PgraftCluster(stack, id)),
        'docker_network',
      ),
    );

  it.each([
    ['ShopDb', 'shop-db'],
    ['EUShopDB2', 'eu-shop-db2'],
    ['shop_db', 'shop-db'],
    ['shop--db2', 'shop--db2'],
    ['Default', 'pgraft'],
  ])('of the id %s is %s', (id, prefix) => {
    expect(networkOf(id)).toEqual([`${prefix}-network`]);
  });

  it('is said to come from the id when it is refused', () => {
    expect(() => networkOf('1st')).toThrow(/^prefix = "1st" .*It comes from the id unless you set the prop prefix$/);
  });
});

it('the guard learns of all clusters of its stack, and of no other', () => {
  const template = synthesizeOwn((stack) => {
    const other = new TerraformStack(App.of(stack), 'other');
    new DockerProvider(other, 'docker');
    new PgraftCluster(other, 'apart', { postgresPort: 6101, raftPort: 8101 });
    new PgraftCluster(stack, 'shop');
    new PgraftCluster(stack, 'audit', { postgresPort: 6001, raftPort: 8001 });
  });
  expect(valuesOf('PGRAFT_HOOK_STACK', [resources(template, 'terraform_data')['shop-guard']])).toEqual([
    '${jsonencode({ directory = abspath(path.root), prefixes = ["shop","audit"] })}',
  ]);
});

describe('restoreFrom', () => {
  const withRestore = (restoreFrom: unknown) =>
    synthesizeOwn((stack) => [
      new DockerProvider(stack, 'docker'),
      new PgraftCluster(stack, 'shop', { nodes: 1, restoreFrom } as PgraftClusterProps),
    ]);

  it('changes no Docker resource, and has Join run again when a volume is recreated', () => {
    const template = withRestore({});
    expect(blocksOf(template, /^docker_/)).toEqual(blocksOf(withRestore(undefined), /^docker_/));
    expect(template.resource['terraform_data']?.['shop-join']?.['triggers_replace']).toMatchObject({
      volumes: '${docker_volume.shop-primary_data.id}',
    });
  });

  it.each([
    ['latest', `restoreFrom = "latest" (PgraftCluster shop): not an object; write { to: 'latest' }`],
    [{ to: '' }, 'restoreFrom.to = "" (PgraftCluster shop): empty; write latest'],
    [{ time: 'x' }, 'Unrecognized key: "time"'],
    [{ to: Token.asString(1) }, 'restoreFrom.to (PgraftCluster shop): a token'],
  ])('is refused as %j', (value, message) => {
    expect(() => withRestore(value)).toThrow(message);
  });
});
