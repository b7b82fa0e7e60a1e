/**
 * Points the docker command to the engine of a user's Docker provider. The two choose differently: the provider ignores
 * the current context, and prefers DOCKER_CONTEXT to any host.
 *
 * This is plain JavaScript because hooks use it before they load anything that needs compiling.
 */

/** The hooks' variable with a ProviderEngine as JSON. Only the hooks of a user's stack have it. */
export const hookEngineVariable = 'PGRAFT_HOOK_ENGINE';

export const defaultHost = 'unix:///var/run/docker.sock';

/**
 * The provider's own arguments. For those that are missing, it reads the environment in which Terraform runs.
 *
 * @typedef {object} ProviderEngine
 * @property {string | undefined} [host]
 * @property {string | undefined} [context]
 * @property {string | undefined} [certPath] absolute, or relative to the project's directory
 * @property {string | undefined} [unknownIn] in place of the others if hooks cannot follow them: the directory in which
 *   Terraform runs, relative to the project's. Its state tells whether the docker command has the provider's engine
 */

/**
 * The `unknownIn` of a ProviderEngine.
 *
 * @param {string | undefined} declared the value of hookEngineVariable
 */
export function stackOfUnknownEngine(declared) {
  return declared === undefined ? undefined : parse(declared).unknownIn;
}

/** @param {string} declared */
function parse(declared) {
  /** @type {unknown} */
  const parsed = JSON.parse(declared);
  return /** @type {ProviderEngine} */ (parsed);
}

/**
 * The variables to set for the docker command; an empty one counts as unset.
 *
 * @param {string | undefined} declared the value of hookEngineVariable
 * @param {Readonly<Record<string, string | undefined>>} env
 * @returns {Record<string, string>}
 */
export function providerVariables(declared, env = process.env) {
  if (declared === undefined || stackOfUnknownEngine(declared) !== undefined) return {};
  const {
    host = env['DOCKER_HOST'] || defaultHost,
    context = env['DOCKER_CONTEXT'] ?? '',
    certPath = env['DOCKER_CERT_PATH'] ?? '',
  } = parse(declared);
  return {
    DOCKER_HOST: context === '' ? host : '',
    DOCKER_CONTEXT: context,
    DOCKER_CERT_PATH: certPath,
    DOCKER_TLS_VERIFY: certPath === '' ? '' : '1',
  };
}
