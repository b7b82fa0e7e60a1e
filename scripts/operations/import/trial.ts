/** A dump that changes nothing on the old server. Its copy gets another name. */
import { connectGroup, shownName } from '../../../cluster/catalog.js';
import { nameMistake } from '../../../cluster/settings/catalog.js';
import { readRows, runSql } from '../../access/programs.js';
import { escapeIdentifier as quoted, escapeLiteral as literal } from '../../access/sql.js';
import { orInterrupted } from '../../lib/cancellation.js';
import { messageOf, UserError } from '../../lib/errors.js';
import { claimImport } from './claim.js';
import { compareCopy, type Compared } from './compare/compare-copy.js';
import { withSnapshot } from './compare/snapshot.js';
import { showNotes } from './finish.js';
import { copyDatabase } from './load/copy.js';
import { finishCopy } from './load/finish.js';
import { checkAndTell } from './move.js';
import { trialName } from './names.js';
import { withImport, type CommandTools } from './open-import.js';
import { primarySessions } from './primary.js';
import { createStaging, dropStaging } from './staging.js';
import { renameDatabases } from './swap.js';
import { dropStagings } from './take-back.js';
import type { Import, ImportRequest } from './types.js';
import { readWriters, writerProblems } from './writers.js';

export interface Tried {
  readonly totals: Compared;
  readonly owner: string;
  /** Milliseconds of the steps for which a move locks the clients out. */
  readonly outage: number;
}

/** The comment of a trial's copy. No database without it is replaced. */
const trialMark = 'The copy of a trial import. The next trial replaces it.';

/** @throws UserError; InterruptedError */
export async function tryImport(request: ImportRequest, tools: CommandTools): Promise<Tried> {
  const name = trialName(request.database);
  const mistake = nameMistake(name);
  if (mistake !== undefined) throw new UserError(`the copy of a trial would be ${shownName(name)}, but ${mistake}`);
  const begun: { run?: Import } = {};
  const work = withImport(request, tools, async (run) => {
    await claimImport(run);
    await dropStagings(run.live.prefix, run, run.primary);
    await checkAndTell(run);
    await dropFormerTrial(run, name, tools);
    begun.run = run;
    await createStaging(run);
    return copy(run, name);
  });
  try {
    return await orInterrupted(tools.end, work);
  } catch (error) {
    if (begun.run !== undefined)
      await dropStaging({ ...begun.run, primary: primarySessions(tools.live, tools.insist) }).catch(
        (cause: unknown) => {
          tools.report.note(`warning: an unfinished copy is left (${messageOf(cause)}); --abandon removes it`);
        },
      );
    throw error;
  }
}

async function dropFormerTrial(run: Import, name: string, { confirm }: CommandTools): Promise<void> {
  // a deploy gives that group a right on each declared database, and a copy that has been declared may be in use
  const [former] = await readRows<{ isTrial: boolean | null }>(
    await run.primary(),
    `select shobj_description(oid, 'pg_database') = ${literal(trialMark)}
            and not exists (select from aclexplode(datacl) where pg_get_userbyid(grantee) = ${literal(connectGroup)}) as "isTrial"
       from pg_database where datname = ${literal(name)}`,
  );
  if (former === undefined) return;
  if (former.isTrial !== true)
    throw new UserError(
      `the cluster has a database ${shownName(name)} that is declared or is no copy of a trial, and an import overwrites nothing; rename that database`,
    );
  await confirm(`Drop ${shownName(name)}, the copy of an earlier trial?`);
  await runSql(await run.primary(), `drop database ${quoted(name)} with (force)`);
}

async function copy(run: Import, name: string): Promise<Tried> {
  const { staging, owner, report, live } = run;
  const start = live.clock.now();
  const totals = await withSnapshot(run.workspace.old, async (snapshot) => {
    showNotes(run, await copyDatabase(run, { part: 'all', snapshot }));
    return compareCopy(run, { snapshot });
  });
  showNotes(run, await finishCopy(run));
  await renameDatabases(
    await run.primary(),
    [staging],
    `alter database ${staging} owner to ${quoted(owner)};
     comment on database ${staging} is ${literal(trialMark)};
     alter database ${staging} rename to ${quoted(name)}`,
  );
  const outage = live.clock.now() - start;
  for (const problem of writerProblems(await readWriters(run))) report.note(`Before the move: ${problem}`);
  return { totals, owner, outage };
}
