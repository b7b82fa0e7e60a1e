/** The messages that a client sends, each with the words that a report shows for it. Text is Latin-1, so one character is one byte. */

export interface Request {
  /** The protocol's letter. */
  readonly type: string;
  readonly bytes: Buffer;
  readonly words: string;
  /** The prepared statement that the message names, if it names one. */
  readonly statement?: string;
  /** The portal that an Execute names. */
  readonly portal?: string;
  readonly sql?: string;
  /** Marks a Sync that the server reads as part of a COPY, and does not answer, if the Execute before it starts one. */
  readonly isInsideCopy?: boolean;
}

export type Value = string | Buffer | null;

const raw = (value: string) => Buffer.from(value, 'latin1');
const text = (value: string) => raw(`${value}\0`);

function integer(size: 2 | 4, value: number): Buffer {
  const bytes = Buffer.alloc(size);
  bytes.writeIntBE(value, 0, size);
  return bytes;
}

export const int4 = (value: number) => integer(4, value);
const list = (items: readonly Buffer[]) => [integer(2, items.length), ...items];

function request(type: string, words: string, parts: readonly Buffer[] = [], more: Partial<Request> = {}): Request {
  const body = Buffer.concat(parts);
  return { type, words, bytes: Buffer.concat([raw(type), int4(body.length + 4), body]), ...more };
}

/** A Buffer goes in the binary format. */
function encoded(values: readonly Value[]): Buffer[] {
  const formats = values.map((value) => integer(2, Buffer.isBuffer(value) ? 1 : 0));
  const sized = values.map((value) =>
    value === null ? int4(-1) : Buffer.concat([int4(value.length), Buffer.isBuffer(value) ? value : raw(value)]),
  );
  return [...list(formats), ...list(sized)];
}

const shown = (values: readonly Value[]) =>
  `(${values.map((value) => (Buffer.isBuffer(value) ? `0x${value.toString('hex')}` : (value ?? 'null'))).join()})`;

export const query = (sql: string) => request('Q', `Query ${sql}`, [text(sql)], { sql });

export function parse(statement: string, sql: string, types: readonly number[] = []): Request {
  const words = `Parse '${statement}' ${types.length > 0 ? `[${types.join()}] ` : ''}${sql}`;
  return request('P', words, [text(statement), text(sql), ...list(types.map(int4))], { statement, sql });
}

export function bind(statement: string, portal = '', values: readonly Value[] = [], isBinary = false): Request {
  const words = `Bind '${statement}' to '${portal}' ${shown(values)}${isBinary ? ' binary' : ''}`;
  const results = list(isBinary ? [integer(2, 1)] : []);
  return request('B', words, [text(portal), text(statement), ...encoded(values), ...results], { statement });
}

export const execute = (portal = '', rows = 0) =>
  request('E', `Execute '${portal}' ${rows}`, [text(portal), int4(rows)], { portal });
export const describe = (statement: string) =>
  request('D', `Describe '${statement}'`, [text(`S${statement}`)], { statement });
export const close = (statement: string) =>
  request('C', `Close '${statement}'`, [text(`S${statement}`)], { statement });
export const describePortal = (portal = '') => request('D', `Describe portal '${portal}'`, [text(`P${portal}`)]);
export const closePortal = (portal: string) => request('C', `Close portal '${portal}'`, [text(`P${portal}`)]);
export const functionCall = (oid: number, values: readonly Value[]) =>
  request('F', `FunctionCall ${oid} ${shown(values)}`, [int4(oid), ...encoded(values), integer(2, 0)]);
export const copyData = (data: string) => request('d', `CopyData ${data}`, [raw(data)]);
export const copyDone = request('c', 'CopyDone');
export const copyFail = request('f', 'CopyFail', [text('the client gives up')]);
export const flush = request('H', 'Flush');
export const sync = request('S', 'Sync');
export const syncInsideCopy = request('S', 'Sync', [], { isInsideCopy: true });
export const terminate = request('X', 'Terminate');

/** No message: another connection runs `sql`, and the client waits for the notification. */
export const notified = (sql: string): Request => ({ type: 'A', words: `(elsewhere) ${sql}`, bytes: raw(''), sql });
