/** Writes one database into a file of plain SQL. No archive of pg_dump would do: an older pg_restore cannot read those. */
import { startProgram, type Session } from '../../access/programs.js';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { terminalLines } from '../../lib/terminal-text.js';
import { sizeText } from '../../status/format.js';
import { writeNewFile } from './new-file.js';
import { portableScript } from './portable.js';
import { beginningOf, endingOf } from './script.js';
import { surveyDatabase, type Survey } from './survey.js';

export interface DumpRequest {
  readonly database: string;
  readonly file: string;
}

/** Milliseconds between two lines of progress. */
const progressInterval = 5000;

/** Docker does not end a program whose client is gone, and pg_dump would keep its locks. But its input ends then. */
const untilInputEnds = `
  "$@" & program=$!
  { read -r; kill "$program"; } <&0 >/dev/null 2>&1 & watcher=$!
  wait "$program"; status=$?
  kill "$watcher"; exit "$status"`;

/** It only reads, and takes no lock of the cluster. @throws UserError; InterruptedError. No file is left then */
export async function dumpToFile(
  primary: Session,
  { database, file }: DumpRequest,
  report: Report,
): Promise<{ readonly survey: Survey; readonly bytes: number }> {
  const survey = await surveyDatabase(primary, database);
  const bytes = await report.step(`dumping ${database} from ${primary.container}`, async (progress) => {
    async function* script() {
      yield beginningOf(survey);
      let [written, shownAt] = [0, performance.now()];
      for await (const chunk of portableScript(pgDump({ ...primary, database }, survey))) {
        yield chunk;
        written += chunk.length;
        if (performance.now() - shownAt < progressInterval) continue;
        progress(`${sizeText(written)} written`);
        shownAt = performance.now();
      }
      yield endingOf(survey);
    }
    return writeNewFile(file, script());
  });
  return { survey, bytes };
}

async function* pgDump(session: Session, { database, jobs }: Survey): AsyncGenerator<Buffer> {
  const { engine, end, container } = session;
  const options = [
    // a conversion refuses some characters, and changes others
    ...[`--encoding=${database.encoding}`, '--exclude-extension=pgraft', '--lock-wait-timeout=60s'],
    ...(jobs.length === 0 ? [] : ['--exclude-table-data=cron.job']),
  ];
  await engine.open();
  end.throwIfAborted();
  const command = ['bash', '-c', untilInputEnds, 'bash', 'pg_dump', ...options];
  const { child, ended } = startProgram({ session, command });
  // docker exec would exit with 0 at a gentler signal
  const stop = () => child.kill('SIGKILL');
  end.addEventListener('abort', stop);
  try {
    yield* child.stdout as AsyncIterable<Buffer>;
    const { ok, errors } = await ended;
    end.throwIfAborted();
    if (!ok)
      throw new UserError(
        `no file was written, because pg_dump failed in ${container}: ${terminalLines(errors) || 'the connection was lost'}`,
      );
  } finally {
    end.removeEventListener('abort', stop);
    stop();
    child.stdin.destroy();
  }
}
