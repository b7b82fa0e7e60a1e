/** One client's connection. The driver only logs in, because its parser hides bytes and throws on garbled ones. */
import { EventEmitter, once } from 'node:events';
import type { Duplex } from 'node:stream';
import pg from 'pg';
import { answerOf } from './answers.js';
import { Transcript } from './transcript.js';

/** No answer of the test comes near this size, so a longer one means that the stream is garbled. */
const longestAnswer = 16 * 1024 * 1024;

export type Parameters = Readonly<Record<string, string>>;

export class Line {
  readonly transcript = new Transcript();
  /** Why no more answers will come. */
  ending: string | undefined;
  readonly #news = new EventEmitter();
  #unread: Buffer = Buffer.alloc(0);

  /** @param greeting the login's ParameterStatus messages, as answers */
  private constructor(
    private readonly stream: Duplex,
    readonly greeting: readonly string[],
  ) {
    stream.removeAllListeners('data');
    stream.on('data', (data: Buffer) => {
      this.#read(data);
      this.#news.emit('news');
    });
    stream.on('close', () => {
      this.ending ??= 'disconnected';
      this.#news.emit('news');
    });
  }

  static async open(login: pg.ClientConfig, startup: Parameters, deadline: number): Promise<Line> {
    const client = new pg.Client({ ...login, connectionTimeoutMillis: deadline });
    // the driver has no option for other startup parameters
    Object.assign(client, { getStartupConf: () => ({ user: client.user, database: client.database, ...startup }) });
    const greeting: string[] = [];
    client.connection.on('parameterStatus', (status: { parameterName: string; parameterValue: string }) =>
      greeting.push(`S${status.parameterName}\0${status.parameterValue}\0`),
    );
    // the stream's close reports a lost connection
    client.on('error', () => undefined);
    await client.connect();
    return new Line(client.connection.stream, greeting);
  }

  async write(bytes: Buffer): Promise<void> {
    // a peer that does not read must lead to a missing answer, so this does not wait for the kernel
    this.stream.write(bytes);
    await new Promise(setImmediate);
  }

  /** @returns false if the connection ends first, or if nothing arrives for `deadline` milliseconds */
  async until(isReached: () => boolean, deadline: number): Promise<boolean> {
    while (!isReached() && this.ending === undefined) {
      const timer = setTimeout(() => {
        this.ending = `silent for ${deadline} ms`;
        this.#news.emit('news');
      }, deadline);
      await once(this.#news, 'news');
      clearTimeout(timer);
    }
    return isReached();
  }

  destroy(): void {
    this.stream.destroy();
  }

  #read(data: Buffer): void {
    this.#unread = Buffer.concat([this.#unread, data]);
    while (this.#unread.length >= 5 && this.ending === undefined) {
      const length = this.#unread.readInt32BE(1);
      if (length < 4 || length > longestAnswer) this.ending = `garbled: ${this.#unread.toString('latin1', 0, 40)}`;
      else if (this.#unread.length <= length) return;
      else {
        this.transcript.received(answerOf(this.#unread.subarray(0, length + 1)));
        this.#unread = this.#unread.subarray(length + 1);
      }
    }
  }
}
