/** An image registry on this machine's loopback, where Docker asks for no TLS. It asks for no login. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually, wide } from '../../support/eventually.js';
import { ensureRegistryProgram } from '../../support/registry-program.js';

const path = 'team/pgraft';

export class Registry {
  readonly repository: string;

  private constructor(
    private readonly address: string,
    private readonly directory: string,
    private readonly running: ChildProcess,
  ) {
    this.repository = `${address}/${path}`;
  }

  static async open(port: number): Promise<Registry> {
    const address = `127.0.0.1:${port}`;
    const directory = mkdtempSync(join(tmpdir(), `pgtest-${process.pid}-registry-`));
    const settings = { version: '0.1', storage: { filesystem: { rootdirectory: 'data' } }, http: { addr: address } };
    writeFileSync(join(directory, 'config.yml'), JSON.stringify(settings));
    // it ends with its input, and so also with a test that is killed
    const script = '"$0" serve config.yml >log 2>&1 & read -r _; kill $!; wait';
    const running = spawn('sh', ['-c', script, await ensureRegistryProgram()], {
      cwd: directory,
      stdio: ['pipe', 'ignore', 'inherit'],
    });
    const answers = async () => (await fetch(`http://${address}/v2/`).catch(() => undefined))?.ok;
    await eventually('the registry to answer', answers, Boolean, wide);
    return new Registry(address, directory, running);
  }

  async tags(): Promise<string[]> {
    const answer = await fetch(`http://${this.address}/v2/${path}/tags/list`);
    return ((await answer.json()) as { tags?: string[] | null }).tags ?? [];
  }

  async close(): Promise<void> {
    const closed = once(this.running, 'close');
    this.running.stdin?.end();
    await closed;
    rmSync(this.directory, { recursive: true, force: true });
  }
}
