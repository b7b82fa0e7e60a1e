/** A client that sends the protocol's messages as a test gives them. The driver only logs in, and decodes the answers. */
import { EventEmitter, once } from 'node:events';
import pg from 'pg';
import { wide } from './eventually.js';

const text = (value: string | Buffer) => Buffer.concat([Buffer.from(value), Buffer.alloc(1)]);
const zeros = (count: number) => Buffer.alloc(count);

export function message(type: string, ...parts: Buffer[]): Buffer {
  const whole = Buffer.concat([Buffer.from(type), zeros(4), ...parts]);
  whole.writeInt32BE(whole.length - 1, 1);
  return whole;
}

// Statements are unnamed unless a name is given, and have no parameters. The portal is always the unnamed one.
export const query = (sql: string) => message('Q', text(sql));
export const parse = (sql: string | Buffer, name = '') => message('P', text(name), text(sql), zeros(2));
export const bind = (name = '') => message('B', text(''), text(name), zeros(6));
export const describe = (name = '') => message('D', Buffer.from('S'), text(name));
export const close = (name = '') => message('C', Buffer.from('S'), text(name));
export const describePortal = message('D', Buffer.from('P'), text(''));
export const execute = message('E', text(''), zeros(4));
export const sync = message('S');
export const flush = message('H');
export const copyData = (line: string) => message('d', Buffer.from(line));
export const copyDone = message('c');

/** What the driver makes of a message from the server. */
interface Answer {
  readonly name: string;
  readonly code?: string;
  readonly status?: string;
  readonly text?: string;
  readonly fields?: readonly (string | { readonly name: string })[];
}

function wordsFor({ name, code, status, text: tag, fields = [] }: Answer): string[] {
  const values = fields.map((field) => (typeof field === 'string' ? field : field.name)).join();
  const words: Record<string, string[]> = {
    error: [`error ${code}`],
    readyForQuery: [`ready ${status}`],
    commandComplete: [`${tag}`],
    rowDescription: [`columns ${values}`],
    dataRow: [`row ${values}`],
    parameterStatus: [],
  };
  return words[name] ?? [name];
}

export class Wire {
  readonly #answers: string[] = [];
  readonly #news = new EventEmitter();
  #hasEnded = false;

  private constructor(private readonly connection: pg.Connection) {
    connection.removeAllListeners();
    // the driver emits whole messages only once it has seen a listener for them
    Object.assign(connection, { _emitMessage: true });
    connection.on('message', (answer: Answer) => this.#answers.push(...wordsFor(answer)));
    for (const event of ['end', 'error']) connection.on(event, () => (this.#hasEnded = true));
    for (const event of ['message', 'end', 'error']) connection.on(event, () => this.#news.emit('news'));
  }

  /** @param parameters for the startup message, beside those that the driver knows */
  static async open(login: pg.ClientConfig, parameters: Readonly<Record<string, string>> = {}): Promise<Wire> {
    const client = new pg.Client(login) as pg.Client & { getStartupConf(): object };
    const startup = { ...client.getStartupConf(), ...parameters };
    client.getStartupConf = () => startup;
    await client.connect();
    return new Wire(client.connection);
  }

  /** Sends the messages in one go. @returns the answers up to that of the last Sync or Query, or up to `disconnected` */
  async ask(...messages: Buffer[]): Promise<string[]> {
    const due = messages.filter((one) => 'SQ'.includes(one.toString('latin1', 0, 1))).length;
    return this.askUntil((answers) => answers.filter((one) => one.startsWith('ready ')).length >= due, ...messages);
  }

  /** For bytes whose answers cannot be counted in advance. */
  async askUntil(isComplete: (answers: string[]) => boolean, ...bytes: Buffer[]): Promise<string[]> {
    this.connection.stream.write(Buffer.concat(bytes));
    const signal = AbortSignal.timeout(wide);
    while (!this.#hasEnded && !isComplete(this.#answers)) await once(this.#news, 'news', { signal });
    return [...this.#answers.splice(0), ...(this.#hasEnded ? ['disconnected'] : [])];
  }

  end(): void {
    this.connection.stream.destroy();
  }
}
