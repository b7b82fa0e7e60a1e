import { docker } from './shell.js';

/** Variables with which a command starts `docker` for every request, for a test that puts its own on the PATH. */
export async function throughDocker(): Promise<{ readonly DOCKER_API_VERSION: string }> {
  return { DOCKER_API_VERSION: await docker('version', '--format', '{{.Client.APIVersion}}') };
}
