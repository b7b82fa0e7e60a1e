/** Reads a logical slot as a subscriber does: over the replication protocol, with pgoutput. */
import type { Session } from '../../support/primary-connection.js';

export interface StreamOptions {
  /** Of the slot and of its publication, whose tables begin with a column of integers. */
  readonly name: string;
  /** The position up to which the consumer has all changes. */
  readonly from: bigint;
  readonly inserted: (id: number) => void;
  /** All changes before this position have been reported. */
  readonly reached: (position: bigint) => void;
}

const confirmEvery = 500;
/** A WAL sender that decodes a large transaction answers after half of its timeout of 60 s. */
const longestSilence = 40_000;

/** Offsets in the protocol's messages. An insert is wrapped in XLogData. */
const keepalive = { position: 1, wantsReply: 17 };
const insert = { kind: 25, firstLength: 34, firstValue: 38 };

/** Lasts as long as the stream. @param session of a login with `replication: 'database'` */
export async function streamChanges(session: Session, { name, from, inserted, reached }: StreamOptions): Promise<void> {
  const { connection } = session.client;
  let position = from;
  let heard = performance.now();
  let isStreaming = false;
  const onData = ({ chunk }: { chunk: Buffer }) => {
    const letterAt = (offset: number) => chunk.toString('latin1', offset, offset + 1);
    heard = performance.now();
    if (letterAt(0) === 'k') {
      const sent = chunk.readBigUInt64BE(keepalive.position);
      if (sent > position) reached((position = sent));
      if (chunk[keepalive.wantsReply] === 1) connection.stream.write(confirmation(position, false));
    } else if (letterAt(insert.kind) === 'I') {
      const end = insert.firstValue + chunk.readInt32BE(insert.firstLength);
      inserted(Number(chunk.toString('latin1', insert.firstValue, end)));
    }
  };
  connection.on('copyData', onData).on('replicationStart', () => (isStreaming = true));
  const timer = setInterval(() => {
    if (performance.now() - heard > longestSilence) session.destroy();
    else if (isStreaming) connection.stream.write(confirmation(position, true));
  }, confirmEvery);
  const lsn = `${(from >> 32n).toString(16)}/${(from & 0xffffffffn).toString(16)}`;
  try {
    await session.client.query(
      `START_REPLICATION SLOT ${name} LOGICAL ${lsn} (proto_version '1', publication_names '${name}')`,
    );
  } finally {
    clearInterval(timer);
    session.destroy();
  }
}

/** CopyData with a standby status update: written, flushed and applied up to `position`, and no clock. */
function confirmation(position: bigint, wantsReply: boolean): Buffer {
  const message = Buffer.alloc(39);
  message.write('d');
  message.writeInt32BE(message.length - 1, 1);
  message.write('r', 5);
  for (const offset of [6, 14, 22]) message.writeBigUInt64BE(position, offset);
  message.writeUInt8(Number(wantsReply), 38);
  return message;
}
