/** Debezium's embedded engine as a consumer, installed once for each content with this machine's Maven and JDK. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Installation } from '../../support/installation.js';
import { blockIn } from '../../support/page-blocks.js';
import { run } from '../../support/shell.js';
import { page, type Consumer } from './consumers.js';

const installation = new Installation('debezium', join(import.meta.dirname, 'debezium'));

const steps = [
  'mvn --batch-mode --quiet org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies -DoutputDirectory=lib',
  "javac -proc:none -cp 'lib/*' Consumer.java",
];

export async function installDebezium(): Promise<void> {
  await installation.ensure(steps);
}

export class Debezium implements Consumer {
  readonly slot = 'debezium';
  readonly #directory = mkdtempSync(join(tmpdir(), 'pgtest-debezium-'));
  #output = '';
  #pid: number | undefined;
  #ended: Promise<unknown> = Promise.resolve();

  constructor(private readonly url: string) {}

  /** Nothing starts it again if it gives up: the page's settings have to carry it through every change. */
  start(): Promise<void> {
    const { hostname, port, username, password, pathname } = new URL(this.url);
    const own = {
      name: 'test',
      'topic.prefix': 'test',
      'database.hostname': hostname,
      'database.port': port,
      'database.user': username,
      'database.password': password,
      'database.dbname': pathname.slice(1),
      'offset.storage.file.filename': join(this.#directory, 'offsets'),
      'converter.schemas.enable': 'false',
      // 10 s by default
      'retriable.restart.connector.wait.ms': '1000',
    };
    const file = join(this.#directory, 'properties');
    const lines = Object.entries(own).map(([name, value]) => `${name}=${value}\n`);
    writeFileSync(file, blockIn(page, 'Debezium', 'properties') + lines.join(''));
    const options = ['-Xmx256m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-cp', 'lib/*:.'];
    this.#ended = run('java', [...options, '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn', 'Consumer', file], {
      cwd: installation.directory,
      deadline: 60 * 60_000,
      started: (pid) => (this.#pid = pid),
      printed: (text) => (this.#output += text),
    }).finally(() => (this.#pid = undefined));
    return Promise.resolve();
  }

  async stop(): Promise<void> {
    if (this.#pid !== undefined) process.kill(this.#pid, 'SIGKILL');
    await this.#ended;
  }

  rows(): Promise<number[]> {
    return Promise.resolve([...this.#output.matchAll(/"after":\{"id":(\d+),/g)].map(([, id]) => Number(id)));
  }

  log(): Promise<string> {
    const lines = this.#output.split('\n').filter((line) => !/^(\{|\tat |\t\.\.\.)/.test(line));
    return Promise.resolve(lines.slice(-60).join('\n'));
  }

  async remove(): Promise<void> {
    await this.stop();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
