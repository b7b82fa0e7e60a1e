/** Reads the server's messages into the strings that are compared. */

const firstUserOid = 16_384;

/** A temporary table has another OID in each session, also on direct connections. */
function columns(body: Buffer): string {
  const found: string[] = [];
  for (let start = 2, end; (end = body.indexOf(0, start)) >= 0 && end + 19 <= body.length; start = end + 19) {
    const table = body.readUInt32BE(end + 1);
    const rest = body.toString('hex', end + 5, end + 19);
    found.push(`${body.toString('latin1', start, end)}:${table < firstUserOid ? table : 'own'}:${rest}`);
  }
  return `${found.join()} (${body.length} bytes)`;
}

/** The SQLSTATE comes first. The place in PostgreSQL's source is left out, because no client can rely on it. */
function fields(body: Buffer): string {
  const all = body.toString('latin1').split('\0');
  const code = all.find((field) => field.startsWith('C'))?.slice(1) ?? '';
  return [code, ...all.filter((field) => /^[^CVFLR]/.test(field))].join('|');
}

/** @returns the type's letter, followed by the body */
export function answerOf(message: Buffer): string {
  const type = message.toString('latin1', 0, 1);
  const body = message.subarray(5);
  if (type === 'T') return type + columns(body);
  return type + ('EN'.includes(type) ? fields(body) : body.toString('latin1'));
}
