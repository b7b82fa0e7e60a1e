/** A user's own app with the installed package: a test rewrites its main file, and the real Terraform applies it. */
import { mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { removeAbandonedObjects, removeObjectsWith, serversOf } from './docker-objects.js';
import { ensureImage } from './image.js';
import { withRelease } from './installed-release.js';
import { unpackedProject, userEnvironment } from './packed-project.js';
import { releasePorts, takePorts } from './ports.js';
import { docker, dockerLines, run, type Ended, type RunOptions } from './shell.js';

const terraformProgram = process.env['TERRAFORM_BINARY_NAME'] ?? 'terraform';
const mostServers = 5;
const psql = ['psql', '-U', 'postgres', '-d', 'app', '-XAt', '-v', 'ON_ERROR_STOP=1', '-c'];
const checkedOut = ['package.json', 'cdktf.json', 'main.js', 'node_modules'];
let opened = 0;

export interface AppOptions {
  /** @default platform */
  readonly stack?: string;
  /** Arguments of the default provider, by Terraform's names. @default - none */
  readonly provider?: Readonly<Record<string, string>>;
  /** Let a released version have the provider build the image a second time, which takes minutes. @default false */
  readonly builds?: boolean;
}

export class OwnApp {
  #stack = 'platform';
  readonly #initialized = new Set<string>();
  readonly #taken: number[] = [];
  #checkout: string | undefined;

  private constructor(
    private readonly root: string,
    /** A prefix of this app's own. close() removes every Docker object whose name has it, so extend it for more. */
    readonly prefix: string,
    readonly env: Record<string, string | undefined>,
  ) {}

  /** An app with the package of this checkout and no main file yet. */
  static async open(): Promise<OwnApp> {
    await removeAbandonedObjects();
    ensureImage();
    const prefix = `pgtest-${process.pid}-${++opened}app`;
    const directory = await unpackedProject(prefix);
    const config = { language: 'typescript', app: 'node main.js', projectId: prefix, sendCrashReports: 'false' };
    writeFileSync(join(directory, 'cdktf.json'), JSON.stringify(config));
    return new OwnApp(directory, prefix, userEnvironment(directory));
  }

  get directory(): string {
    return this.#checkout ?? this.root;
  }

  /** As for each job of a CI runner: another path has the code and the installed packages, and nothing that a command has written. */
  checkOutAgain(): void {
    const former = this.directory;
    this.#checkout = mkdtempSync(join(this.root, 'checkout-'));
    for (const name of readdirSync(former).filter((entry) => checkedOut.includes(entry)))
      renameSync(join(former, name), join(this.#checkout, name));
    if (former !== this.root) rmSync(former, { recursive: true });
    this.#initialized.clear();
  }

  /** The first of `count` consecutive free ports, which are this app's until it is closed. */
  async takePorts(count = mostServers): Promise<number> {
    for (let first = 17700; first + count <= 17900; first += count) {
      const ports = await takePorts(first, first + count - 1, count).catch(() => undefined);
      if (ports === undefined) continue;
      this.#taken.push(...ports);
      return first;
    }
    throw new Error(`no ${count} consecutive free ports from 17700 to 17899; end other tests`);
  }

  /** The port props of one more cluster of up to five servers. */
  async clusterPorts(): Promise<{ postgresPort: number; raftPort: number }> {
    return { postgresPort: await this.takePorts(), raftPort: await this.takePorts() };
  }

  /** Run `work` with the package of a released commit installed, then install that of this checkout again. */
  async withRelease(revision: string, work: () => Promise<void>): Promise<void> {
    await withRelease(this.directory, revision, work);
  }

  /** Write the main file. `body` is JavaScript that has `stack`, `cdktf`, `Construct` and `PgraftCluster`. */
  write(body: string, { stack = 'platform', ...options }: AppOptions = {}): void {
    this.#stack = stack;
    this.writeStacks({ [stack]: body }, options);
  }

  /** As write(), with a body for each stack. */
  writeStacks(bodies: Readonly<Record<string, string>>, { provider = {}, builds = false }: AppOptions = {}): void {
    const stacks = Object.entries(bodies).map(
      ([name, body]) => `{
      const stack = new cdktf.TerraformStack(app, '${name}');
      const docker = new cdktf.TerraformProvider(stack, 'docker', {
        terraformResourceType: 'docker',
        terraformProviderSource: 'kreuzwerker/docker',
        terraformGeneratorMetadata: { providerName: 'docker', providerVersion: '>= 3.6.2, <= 3.9.0' },
      });
      for (const [name, value] of Object.entries(${JSON.stringify(provider)})) docker.addOverride(name, value);
      ${body}
      for (const one of ${builds ? '[]' : 'stack.node.findAll()'})
        if (one.terraformResourceType === 'docker_image') one.addOverride('build', undefined);
      }`,
    );
    const source = `import cdktf from 'cdktf';
      import { Construct } from 'constructs';
      import { PgraftCluster } from 'pgraft-cluster';
      const app = new cdktf.App({ stackTraces: false, skipValidation: true });
      ${stacks.join('\n')}
      app.synth();`;
    writeFileSync(join(this.directory, 'main.js'), source);
  }

  /** Write a main file with one cluster. */
  declare(id: string, props: object, options?: AppOptions): void {
    this.write(`new PgraftCluster(stack, '${id}', ${JSON.stringify(props)});`, options);
  }

  /** What `cdktf deploy` does, without the seconds that it takes to begin. A refused synthesis is its result, too. */
  async deploy(printed?: RunOptions['printed']): Promise<Ended> {
    return this.#afterSynthesis(['apply', '-auto-approve', '-input=false'], printed);
  }

  /** @throws Error with the output when the deploy fails */
  async mustDeploy(): Promise<Ended> {
    return succeeded(await this.deploy());
  }

  async destroy(): Promise<Ended> {
    return this.terraform('destroy', '-auto-approve', '-input=false');
  }

  /** Plan, and write the JSON of the plan to plan.json. @returns the result of the plan, or of a refused synthesis */
  async plan(): Promise<Ended> {
    const planned = await this.terraform('plan', '-input=false', '-out=tfplan');
    if (planned.status !== 0) return planned;
    const shown = succeeded(await this.inStack(['show', '-json', 'tfplan']));
    writeFileSync(join(this.directory, 'plan.json'), shown.stdout);
    return planned;
  }

  /** Plan, then run `pgraft-cluster plan --from`. @throws Error when there is no plan */
  async review(...args: string[]): Promise<Ended> {
    succeeded(await this.plan());
    return this.command(['plan', '--from', 'plan.json', ...args]);
  }

  /** Synthesize, then run Terraform in the stack's directory. */
  async terraform(...args: string[]): Promise<Ended> {
    return this.#afterSynthesis(args);
  }

  async #afterSynthesis(args: readonly string[], printed?: RunOptions['printed']): Promise<Ended> {
    const synthesized = await run('node', ['main.js'], { cwd: this.directory, env: this.env });
    if (synthesized.status !== 0) return synthesized;
    if (!this.#initialized.has(this.#stack)) succeeded(await this.inStack(['init', '-input=false']));
    this.#initialized.add(this.#stack);
    return this.inStack(args, printed);
  }

  /** Run Terraform on the stack as it was last synthesized. */
  async inStack(args: readonly string[], printed?: RunOptions['printed']): Promise<Ended> {
    const cwd = join(this.directory, 'cdktf.out', 'stacks', this.#stack);
    return run(terraformProgram, args, { cwd, env: this.env, printed, deadline: 12 * 60_000 });
  }

  /** The real `npx cdktf`. */
  async cdktf(...args: string[]): Promise<Ended> {
    return run('node_modules/.bin/cdktf', args, { cwd: this.directory, env: this.env });
  }

  /** `npx pgraft-cluster`, for cluster `prefix`. */
  async command(args: readonly string[], prefix = this.prefix, options: RunOptions = {}): Promise<Ended> {
    const program = join('node_modules', 'pgraft-cluster', 'pgraft_cluster.mjs');
    const env = { ...this.env, PGRAFT_PREFIX: prefix, ...options.env };
    return run('node', [program, ...args], { ...options, cwd: this.directory, env });
  }

  /** Run `text` in database `app` of the primary. One row a line. @throws Error when no server is the primary */
  async sql(text: string, prefix = this.prefix): Promise<string> {
    return this.sqlOn(await this.primary(prefix), text);
  }

  /** As sql(), in that container. */
  async sqlOn(server: string, text: string): Promise<string> {
    return docker('exec', server, ...psql, text);
  }

  /** Its container. @throws Error when no server is the primary */
  async primary(prefix = this.prefix): Promise<string> {
    for (const server of await dockerLines('ps', ...serversOf(prefix), '--format', '{{.Names}}')) {
      const { stdout } = await run('docker', ['exec', server, ...psql, 'select pg_is_in_recovery()']);
      if (stdout.trim() === 'f') return server;
    }
    throw new Error(`no server of ${prefix} is the primary`);
  }

  /** The id of each server's container, by name. */
  async servers(prefix = this.prefix): Promise<Record<string, string>> {
    const lines = await dockerLines('ps', '--all', ...serversOf(prefix), '--format', '{{.Names}} {{.ID}}');
    return Object.fromEntries(lines.map((line) => line.split(' ') as [string, string]));
  }

  /** Remove the app and its Docker objects, also after a failed test. */
  async close(): Promise<void> {
    try {
      await removeObjectsWith(`name=${this.prefix}`);
    } finally {
      releasePorts(this.#taken);
      rmSync(this.root, { recursive: true, force: true });
    }
  }
}

function succeeded(ended: Ended): Ended {
  if (ended.status !== 0) throw new Error(`the command ended with status ${ended.status}:\n${ended.output}`);
  return ended;
}
