/** Finds the engine that the docker CLI uses, so that Terraform's provider, which follows DOCKER_HOST, uses it too. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { defaultHost } from '../base/provider-engine.mjs';

type Environment = Readonly<Record<string, string | undefined>>;

/** An engine chosen by DOCKER_HOST or a docker context. */
export interface DockerEngine {
  /** Such as unix:///run/user/1000/docker.sock. */
  readonly host: string;
  /** The variable or context that chose it, for messages. */
  readonly source: string;
  /** Directory with ca.pem, cert.pem and key.pem, for an engine that asks for them. */
  readonly certificates?: string;
}

/**
 * The chosen engine, by the docker CLI's precedence. Undefined for the default socket, and for an unreadable
 * configuration, which docker reports itself.
 */
export function chosenEngine(env: Environment = process.env): DockerEngine | undefined {
  const { DOCKER_HOST: host } = env;
  if (host) return { host, source: 'DOCKER_HOST' };
  const [directory, context] = [configurationOf(env), contextOf(env)];
  if (context === 'default') return undefined;
  const id = createHash('sha256').update(context).digest('hex');
  const meta = read(join(directory, 'contexts', 'meta', id, 'meta.json'));
  const address = textOf(objectOf(objectOf(meta, 'Endpoints'), 'docker'), 'Host');
  if (address === undefined) return undefined;
  const certificates = join(directory, 'contexts', 'tls', id, 'docker');
  return { host: address, source: `the docker context ${context}`, ...(existsSync(certificates) && { certificates }) };
}

/** With one of these, docker does more than to speak plain HTTP in the engine's own version. */
const protocolVariables = ['DOCKER_TLS', 'DOCKER_TLS_VERIFY', 'DOCKER_API_VERSION', 'DOCKER_CUSTOM_HEADERS'];

/** The path of the Unix socket that docker would use. Undefined for any other way, and in case of doubt. */
export function engineSocket(env: Environment): string | undefined {
  if (protocolVariables.some((name) => env[name])) return undefined;
  // the versions of docker disagree about which of the two wins
  if (env['DOCKER_HOST'] && env['DOCKER_CONTEXT']) return undefined;
  const engine = chosenEngine(env);
  if (engine === undefined && contextOf(env) !== 'default') return undefined;
  if (engine?.certificates !== undefined) return undefined;
  return /^unix:\/\/(\/.+)$/.exec(engine?.host ?? defaultHost)?.[1];
}

function configurationOf(env: Environment): string {
  return env['DOCKER_CONFIG'] || join(env['HOME'] ?? homedir(), '.docker');
}

function contextOf(env: Environment): string {
  return (
    env['DOCKER_CONTEXT'] || (textOf(read(join(configurationOf(env), 'config.json')), 'currentContext') ?? 'default')
  );
}

/**
 * Variables that point the provider and the hooks to the chosen engine. DOCKER_CONTEXT is cleared, because the provider
 * would prefer it to everything else and may not find its file.
 */
export function engineVariables(env: Environment = process.env): Record<string, string> {
  const named: Record<string, string> = env['DOCKER_CONTEXT'] ? { DOCKER_CONTEXT: '' } : {};
  if (env['DOCKER_HOST']) return named;
  const engine = chosenEngine(env);
  // DOCKER_CONTEXT=default overrides the current context
  if (engine === undefined) return env['DOCKER_CONTEXT'] ? { ...named, DOCKER_HOST: defaultHost } : {};
  const { host, certificates } = engine;
  const secure: Record<string, string> =
    certificates === undefined ? {} : { DOCKER_CERT_PATH: certificates, DOCKER_TLS_VERIFY: '1' };
  return { ...named, ...secure, DOCKER_HOST: host };
}

/**
 * The engine of docker's current context, with the variables that lead to it, if `env` leads to the default socket
 * instead. That is where a user's provider without a `host` goes.
 */
export function ignoredContext(env: Environment): (DockerEngine & { variables: Record<string, string> }) | undefined {
  if (env['DOCKER_HOST'] !== defaultHost) return undefined;
  const unset = { ...env, DOCKER_HOST: '' };
  const engine = chosenEngine(unset);
  if (engine === undefined || engine.host === defaultHost || isRemote(engine.host)) return undefined;
  return { ...engine, variables: engineVariables(unset) };
}

/** An error message if the engine is remote, because its servers could not be reached from here. */
export function unreachable(engine: DockerEngine | undefined): string | undefined {
  if (engine === undefined || !isRemote(engine.host)) return undefined;
  return (
    `the Docker engine ${engine.host} (${engine.source}) is on another machine, and the servers are reached at ports of this one; ` +
    'run this there, or choose an engine of this machine'
  );
}

function isRemote(host: string): boolean {
  if (host.startsWith('ssh://')) return true;
  const name = /^(?:tcp|https?):\/\/(\[[^\]]+\]|[^:/]+)/.exec(host)?.[1];
  return name !== undefined && !/^(localhost|127\.[\d.]+|\[::1\]|0\.0\.0\.0)$/i.test(name);
}

function read(path: string): unknown {
  try {
    // docker passes over a byte that is not UTF-8, so a refusal here would choose another engine than docker does
    return JSON.parse(new TextDecoder().decode(readFileSync(path)));
  } catch {
    return undefined;
  }
}

function objectOf(value: unknown, key: string): unknown {
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>)[key] : undefined;
}

function textOf(value: unknown, key: string): string | undefined {
  const text = objectOf(value, key);
  return typeof text === 'string' && text !== '' ? text : undefined;
}
