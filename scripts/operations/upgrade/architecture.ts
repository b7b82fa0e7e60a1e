/** Rebuilds the indexes that another processor architecture has written. The data records how far that has come. */
import { commandName } from '../../../base/commands.mjs';
import {
  architectureTable,
  indexFile,
  ownArchitecture,
  readArchitectureChange,
  type ArchitectureChange,
  type MovedIndex,
} from '../../access/architecture.js';
import type { Live } from '../../access/open.js';
import { readCluster } from '../../access/read.js';
import { primaryOf } from '../../access/view.js';
import { queryOf, type Query } from '../../catalog/session.js';
import { isRefusal, messageOf, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { terminalLine } from '../../lib/terminal-text.js';
import { describeIndex, rebuildIndexes } from './indexes.js';

/** Milliseconds. The survey takes a connection to each database. */
const surveyDeadline = 600_000;

/**
 * A restore and a promotion have done this, unless an older release made them, or the volumes themselves were moved.
 * images/server/node/backups/architecture.sh has its own copy, because it runs before any program can connect. This one
 * cannot come from there, because older images lack it. A test compares the two.
 */
export const changeText = `
  update ${architectureTable} set name = ${ownArchitecture}, former = name, rebuilt = '{}' where name <> ${ownArchitecture}`;

/** Does nothing without a primary. It can be interrupted and repeated. @throws UserError */
export async function rebuildForArchitecture(live: Live, report: Report): Promise<void> {
  const view = await readCluster(live, { askEntryPoint: false });
  const primary = view && primaryOf(view);
  if (primary?.endpoint === undefined) return;
  const query = queryOf(live, primary.endpoint);
  const source = { docker: live.docker, container: primary.container, query };
  const read = async () => readArchitectureChange(source, surveyDeadline);
  try {
    const change = await read();
    if (change === undefined) return;
    await report.step(`the indexes that depend on the architecture are rebuilt for ${change.to}`, async (progress) =>
      rebuildAll(change, { query, read, progress }),
    );
  } catch (error) {
    if (error instanceof UserError && !isRefusal(error)) throw error;
    throw new UserError(
      terminalLine(
        `the indexes are not known to fit this processor architecture: ${messageOf(error)}. Then run ${commandName('start')}`,
      ),
    );
  }
}

type Change = ArchitectureChange<MovedIndex>;

interface Tools {
  readonly query: Query;
  readonly read: () => Promise<Change | undefined>;
  readonly progress: (line: string) => void;
}

/** It looks again until it finds nothing new, because a database may be renamed or copied meanwhile. */
async function rebuildAll(first: Change, { query, read, progress }: Tools): Promise<void> {
  await query(changeText);
  const failures = new Map<string, string>();
  const tried = new Set<string>();
  const untried = ({ indexes }: Change) => indexes.filter(({ file }) => !tried.has(file));
  let change: Change | undefined = first;
  for (; change !== undefined && untried(change).length > 0; change = await read()) {
    for (const index of untried(change)) {
      tried.add(index.file);
      await rebuild(index, query, progress).catch((error: unknown) => {
        if (!isRefusal(error)) throw error;
        failures.set(index.file, error.message);
      });
    }
  }
  const left = [
    ...(change?.indexes ?? []).map((index) => failures.get(index.file) ?? `${describeIndex(index)} was not rebuilt`),
    ...(change?.unread ?? []).map((cause) => `${cause}; fix that`),
  ];
  if (left.length > 0) throw new UserError(left.join('. '));
  await query(`update ${architectureTable} set former = null, rebuilt = '{}'`);
}

async function rebuild(index: MovedIndex, query: Query, progress: Tools['progress']): Promise<void> {
  await rebuildIndexes([index], query, progress);
  const text = `select ${indexFile} as file from pg_class c where c.oid = to_regclass($1)`;
  const [now] = await query<{ file: string }>(text, { database: index.database, values: [index.name] });
  if (now === undefined || now.file === index.file) return;
  await query(`update ${architectureTable} set rebuilt = rebuilt || $1::text`, { values: [now.file] });
}
