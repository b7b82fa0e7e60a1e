/** Takes those lines out of pg_dump's script at which an older psql or server would stop. No row passes a pattern. */
import { UserError } from '../../lib/errors.js';

/** The last line that pg_dump writes before the first object. */
const endOfPreamble = 'SET row_security = off;\n';
const trailer = /\n-- PostgreSQL database dump complete\n--\n\n(\\unrestrict \w+\n\n)?$/;
/** Bytes that are held back, because the trailer may be among them. */
const longestTrailer = 256;

/**
 * `\restrict` is unknown to a psql from before August 2025, and guards only against a superuser of the dumped server. The
 * setting transaction_timeout is new in PostgreSQL 17.
 *
 * @throws UserError at the end of a script that is not whole
 */
export async function* portableScript(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let held = Buffer.alloc(0);
  let isInPreamble = true;
  for await (const chunk of chunks) {
    held = Buffer.concat([held, chunk]);
    if (isInPreamble) {
      const length = held.indexOf(endOfPreamble);
      if (length === -1) continue;
      const preamble = held.toString('latin1', 0, length);
      yield Buffer.from(preamble.replaceAll(/^(\\restrict \w+|SET transaction_timeout = 0;)\n/gm, ''), 'latin1');
      [held, isInPreamble] = [held.subarray(length), false];
    }
    const passed = Math.max(0, held.length - longestTrailer);
    yield held.subarray(0, passed);
    held = held.subarray(passed);
  }
  const found = trailer.exec(held.toString('latin1'));
  if (found === null) throw new UserError('the output of pg_dump ended early');
  yield held.subarray(0, held.length - (found[1]?.length ?? 0));
}
