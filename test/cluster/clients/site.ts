/** Where the clients run: a cluster with poolers, and a container on its network that has PostgreSQL 17's tools. */
import { ClusterProject, type Context } from '../../support/cluster-project.js';
import { ensureImage } from '../../support/image.js';
import { docker, run, type Ended } from '../../support/shell.js';
import { installClients, installed } from './installed.js';

export class ClientSite {
  private constructor(readonly project: ClusterProject) {}

  static async open(context: Context = {}): Promise<ClientSite> {
    return new ClientSite(await ClusterProject.open({ nodes: 3, pooler: true, ...context }));
  }

  get #tools(): string {
    return this.project.container('tools');
  }

  async start(): Promise<void> {
    await Promise.all([installClients(), this.project.mustStart()]);
    await docker(
      ...['run', '--detach', '--name', this.#tools, '--network', `${this.project.prefix}-network`, '--no-healthcheck'],
      ...['--entrypoint', 'sleep', ensureImage(), 'infinity'],
    );
    await docker('cp', `${installed}/libpq-roles`, `${this.#tools}:/usr/local/bin/`);
  }

  /** What `npm run url` prints with these options. */
  async url(...options: string[]): Promise<string> {
    const { status, stdout, output } = await this.project.npm('url', ...options);
    // drivers would take an empty URL for localhost:5432
    if (status !== 0) throw new Error(`npm run url ${options.join(' ')} ended with status ${status}:\n${output}`);
    return stdout.trim();
  }

  /** Runs a bash script in the container of the tools. */
  async inContainer(script: string, ...args: string[]): Promise<Ended> {
    return run('docker', ['exec', this.#tools, 'bash', '-ec', script, 'bash', ...args], { deadline: 90_000 });
  }

  async close(): Promise<void> {
    await run('docker', ['rm', '--force', '--volumes', this.#tools]);
    await this.project.close();
  }
}
