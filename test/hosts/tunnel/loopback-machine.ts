/** An sshd on loopback with keys of its own, and a mock in place of its Docker engine. It needs neither root nor Docker. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { tmpdir, userInfo } from 'node:os';
import { delimiter, join } from 'node:path';
import type { Machine } from '../../../cluster/hosts.js';
import { dockerSocket } from '../../../scripts/access/ssh-tunnel.js';
import { eventually } from '../../support/eventually.js';
import { releasePorts, takePorts } from '../../support/ports.js';
import { mustRun } from '../../support/shell.js';

export const mockVersion = '99.0-mock';

export class LoopbackMachine {
  readonly directory = mkdtempSync(join(tmpdir(), 'pgtest-ssh-'));
  readonly machine: Machine;
  /** Its PATH has an ssh that knows only this machine. The tunnels put their sockets into its TMPDIR. */
  readonly environment = {
    PATH: `${this.file('bin')}${delimiter}${process.env['PATH'] ?? ''}`,
    TMPDIR: this.file('tmp'),
  };
  #sshd: ChildProcess | undefined;
  #engine: Server | undefined;

  /** @param ports the first is sshd's, and the others are the test's */
  private constructor(readonly ports: readonly [number, number, number]) {
    this.machine = {
      id: 2,
      ssh: `${userInfo().username}@127.0.0.1:${ports[0]}`,
      address: '127.0.0.1',
      state: 'active',
    };
  }

  static async open(): Promise<LoopbackMachine> {
    const opened = new LoopbackMachine((await takePorts(22_200, 22_299, 3)) as [number, number, number]);
    for (const name of ['bin', 'tmp']) mkdirSync(opened.file(name));
    for (const name of ['host', 'user', 'other'])
      await mustRun('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', opened.file(name)]);
    const real = (await mustRun('sh', ['-c', 'command -v ssh'])).stdout.trim();
    // sshd runs on this machine, whose real engine must not be reached
    const wrapper = `#!/bin/bash\nexec '${real}' -F '${opened.file('config')}' "\${@//'${dockerSocket}'/${opened.file('engine')}}"\n`;
    writeFileSync(opened.file('bin/ssh'), wrapper, { mode: 0o755 });
    opened.configureUser();
    await opened.startEngine();
    return opened;
  }

  file(name: string): string {
    return join(this.directory, name);
  }

  /** The directories of the tunnels that are open. */
  tunnels(): string[] {
    return readdirSync(this.environment.TMPDIR).filter((name) => name.startsWith('pgraft-'));
  }

  #log(): string {
    return readFileSync(this.file('log'), { encoding: 'utf8', flag: 'a+' });
  }

  logins(): number {
    return this.#log().match(/Accepted publickey/g)?.length ?? 0;
  }

  /** @param hostKey the key that known_hosts has for the machine; empty for none */
  configureUser({ key = 'user', hostKey = 'host', more = [] as readonly string[] } = {}): void {
    const known = hostKey && `[127.0.0.1]:${this.ports[0]} ${readFileSync(this.file(`${hostKey}.pub`), 'utf8')}`;
    writeFileSync(this.file('known_hosts'), known);
    const lines = [
      ...[`IdentityFile ${this.file(key)}`, 'IdentitiesOnly yes', 'IdentityAgent none'],
      ...[`UserKnownHostsFile ${this.file('known_hosts')}`, 'GlobalKnownHostsFile /dev/null', ...more],
    ];
    writeFileSync(this.file('config'), `${lines.join('\n')}\n`);
  }

  /** @param first lines of sshd_config, which win over the usual ones */
  async startSshd(...first: string[]): Promise<void> {
    const [port] = this.ports;
    const lines = [
      ...first,
      ...[`ListenAddress 127.0.0.1:${port}`, `HostKey ${this.file('host')}`, 'PidFile none', 'StrictModes no'],
      ...[`AuthorizedKeysFile ${this.file('user.pub')}`, 'AuthenticationMethods publickey', 'PermitUserRC no'],
      `SetEnv HOME=${this.directory} DOCKER_HOST=unix://${this.file('engine')}`,
    ];
    writeFileSync(this.file('sshd_config'), `${lines.join('\n')}\n`);
    // Debian's sshd wants it when root runs it
    if (process.getuid?.() === 0) mkdirSync('/run/sshd', { recursive: true });
    const args = ['-D', '-f', this.file('sshd_config'), '-E', this.file('log')];
    this.#sshd = spawn('/usr/sbin/sshd', args, { stdio: 'ignore' });
    await once(this.#sshd, 'spawn').catch(() => {
      throw new Error('this test needs sshd: apt-get install openssh-server');
    });
    await eventually(
      'sshd to listen',
      () => this.#log(),
      (log) => log.includes('Server listening'),
      30_000,
    );
  }

  /** The processes that serve its connections. */
  sessions(): number[] {
    const pid = this.#sshd?.pid ?? 0;
    const childrenOf = (parent: number): number[] => {
      const children = readFileSync(`/proc/${parent}/task/${parent}/children`, 'utf8').match(/\d+/g) ?? [];
      return children.map(Number).flatMap((child) => [child, ...childrenOf(child)]);
    };
    return childrenOf(pid);
  }

  async startEngine(): Promise<void> {
    this.#engine = createServer((request, response) => {
      response.setHeader('Api-Version', '1.41').setHeader('Content-Type', 'application/json');
      if (request.url?.startsWith('/v1.99/') === true) {
        const message = 'client version 1.99 is too new. Maximum supported API version is 1.41';
        response.writeHead(400).end(JSON.stringify({ message }));
        return;
      }
      response.end(request.url?.endsWith('/_ping') ? 'OK' : JSON.stringify({ Version: mockVersion, ID: 'mock' }));
    }).listen(this.file('engine'));
    await once(this.#engine, 'listening');
  }

  stopEngine(): void {
    this.#engine?.close().closeAllConnections();
  }

  async close(): Promise<void> {
    this.stopEngine();
    if (this.#sshd?.kill() === true) await once(this.#sshd, 'exit');
    releasePorts(this.ports);
    rmSync(this.directory, { recursive: true, force: true });
  }
}
