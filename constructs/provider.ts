/** The Docker provider of a cluster in a user's stack, and the engine that its hooks therefore have to reach. */
import { isAbsolute, join, relative } from 'node:path';
import type { TerraformProvider } from 'cdktf';
import type { Construct } from 'constructs';
import { unreachable } from '../cluster/docker-engine.js';
import { SettingsError } from '../cluster/settings/checks.js';
import type { ProviderEngine } from '../base/provider-engine.mjs';
import type { HookContext } from './hook.js';
import { isMachineProvider } from './machines.js';
import { coreOf, declareLate, providerKey, stackOf, terraformLiteral, warn } from './resource.js';

/** By Terraform's names. */
type Arguments = Readonly<Record<string, unknown>>;

/** Why `provider` cannot be the prop of that name; undefined if it can. */
export function providerMistake(cluster: Construct, provider: unknown): string | undefined {
  if (!coreOf(cluster).TerraformProvider.isTerraformProvider(provider) || !isDocker(provider))
    return 'not a Docker provider; pass the DockerProvider itself';
  if (stackOf(provider) === stackOf(cluster)) return undefined;
  return `${provider.node.path} is in another stack; declare a provider in ${stackOf(cluster).node.path}`;
}

/**
 * Have the cluster's Docker resources use `chosen`. Call it before the cluster has children.
 *
 * @param chosen @default - the stack's provider without an alias, which may be declared after the cluster
 * @returns a token for the value of PGRAFT_HOOK_ENGINE
 */
export function useProvider(
  cluster: Construct,
  chosen: TerraformProvider | undefined,
  directories: Pick<HookContext, 'root' | 'stack'>,
): string {
  const alias = chosen && argumentsOf(chosen)['alias'];
  cluster.node.setContext(providerKey, typeof alias === 'string' ? `docker.${alias}` : undefined);
  const engine = () => providerEngine(cluster, chosen, directories);
  // cdktf would bury an error of the token under its own
  declareLate(cluster, 'provider', () => {
    engine();
    return {};
  });
  return coreOf(cluster).Lazy.stringValue({ produce: () => terraformLiteral(JSON.stringify(engine())) });
}

/** Call it during synthesis, when the stack has all its providers. @throws SettingsError as engineOf() */
export function providerEngine(
  cluster: Construct,
  chosen: TerraformProvider | undefined,
  directories: Pick<HookContext, 'root' | 'stack'>,
): ProviderEngine {
  const provider = chosen ?? defaultProvider(cluster);
  return provider === undefined ? {} : engineOf(provider, cluster, directories);
}

/** Undefined if Terraform uses its implicit provider, or the stack has no Docker provider at all, which cdktf reports. */
function defaultProvider(cluster: Construct): TerraformProvider | undefined {
  const all = stackOf(cluster)
    .allProviders()
    .filter((one) => isDocker(one) && !isMachineProvider(one));
  const found = all.find((provider) => argumentsOf(provider)['alias'] === undefined);
  if (found === undefined && all.length > 0) {
    warn(
      cluster,
      `every Docker provider of the stack has an alias (${all.map(({ node }) => node.path).join(', ')}), so the cluster ` +
        'uses none of them: it is on the engine of DOCKER_HOST, or of the default socket. Pass a provider of that engine as the prop provider',
    );
  }
  return found;
}

/** @throws SettingsError if the provider's engine is on another machine */
function engineOf(
  provider: TerraformProvider,
  cluster: Construct,
  { root, stack }: Pick<HookContext, 'root' | 'stack'>,
): ProviderEngine {
  const given = argumentsOf(provider);
  const values = [given['host'], given['context'], given['cert_path']];
  const plain = values.map((value) =>
    typeof value === 'string' && !coreOf(cluster).Token.isUnresolved(value) && !value.includes('${')
      ? value
      : undefined,
  );
  const [host, context, certPath] = plain;
  const source = `provider ${provider.node.path} of PgraftCluster ${cluster.node.id}`;
  const remote = host === undefined || given['context'] ? undefined : unreachable({ host, source });
  if (remote !== undefined) throw new SettingsError([remote]);
  const hasMaterial = given['cert_material'] !== undefined || given['key_material'] !== undefined;
  if (hasMaterial) {
    warn(
      cluster,
      `the cluster's hooks cannot use certMaterial and keyMaterial of ${provider.node.path}, so DOCKER_HOST and DOCKER_CERT_PATH, ` +
        "or docker's current context, must lead to the same engine. Or pass certPath, a directory with ca.pem, cert.pem and key.pem",
    );
  }
  // a destroy provisioner may refer to nothing but its own resource
  const hasToken = values.some((value, index) => value !== plain[index]);
  if (hasMaterial || hasToken) return { unknownIn: relative(root, stack) };
  // the provider runs in the stack's directory, and the hooks in the project's
  return {
    host,
    context,
    certPath: !certPath || isAbsolute(certPath) ? certPath : relative(root, join(stack, certPath)),
  };
}

function isDocker({ terraformResourceType }: TerraformProvider): boolean {
  return terraformResourceType === 'docker';
}

/** The synthesized block also has the overrides, which are all that a provider without bindings has. */
function argumentsOf(provider: TerraformProvider): Arguments {
  return (provider.toTerraform() as { provider: { docker: [Arguments] } }).provider.docker[0];
}
