/** Checks all that can be known before an import changes anything, and gives every problem in one message. */
import { commandName } from '../../../../base/commands.mjs';
import { isFingerprint, packagesOf } from '../../../../cluster/package-names.js';
import { declarationRecord } from '../../../access/declaration-record.js';
import { readExistingCluster } from '../../../access/read.js';
import { readServerRecords } from '../../../access/server-records.js';
import { isRefusal, UserError } from '../../../lib/errors.js';
import { stackDeploy } from '../../../lib/own-stack.js';
import { expectRoom } from '../../backups/database/room.js';
import { findCronJobs } from '../load/cron.js';
import { checkSubscription } from '../subscription/check.js';
import type { Import } from '../types.js';
import { whyNotEmpty } from './empty.js';
import { notesOf, refusalOf, type Finding } from './findings.js';
import { judge } from './judge.js';
import { readOldDatabase, readOldServer, type OldDatabase } from './read-old.js';
import { readPrimary, type Target } from './read-target.js';
import { unreadableFindings } from './server.js';

export interface Checked {
  /** What the user should know before the import begins. */
  readonly notes: readonly string[];
  /** The tables that a subscription would give a replica identity. */
  readonly keyless: readonly string[];
}

/** It only reads. @throws UserError */
export async function checkImport(run: Import): Promise<Checked> {
  const { live, database, workspace } = run;
  const primary = await run.primary();
  const [records, server, facts] = await Promise.all([
    readServerRecords(live.prefix, live.docker),
    readOldServer(workspace.old),
    readPrimary(primary, database),
  ]);
  const applied = records.get(declarationRecord);
  if (applied === undefined)
    throw new UserError(`cluster ${live.prefix} was last deployed by an earlier release; deploy first`);
  const occupied = facts.text === null ? undefined : await whyNotEmpty(primary, database);
  const target: Target = {
    ...facts,
    database,
    isEmpty: occupied === undefined,
    declared: applied.catalog ?? { roles: [], databases: [] },
    packages: packagesOf(applied.cluster.server).filter((entry) => entry !== '' && !isFingerprint(entry)),
  };
  const findings = unreadableFindings(server);
  const isReadable = findings.length === 0;
  if (isReadable) {
    const old = await readOldDatabase(workspace.old, target.lockTable, await findCronJobs(run));
    findings.push(...judge(server, old, target, run.asSuperuser), ...(await roomFindings(run, old, target)));
  }
  const { problems, keyless } =
    isReadable && run.way === 'subscription' ? await checkSubscription(run) : { problems: [], keyless: [] };
  findings.push(...problems.map((text) => ({ text })));
  // the copy of a trial gets another name
  if (occupied !== undefined && run.way !== 'trial') findings.unshift({ text: occupied });

  const isOwnStack = applied.cluster.ownStack === true;
  const declaring = { isOwnStack, deploy: isOwnStack ? stackDeploy : commandName('start') };
  const refusal = refusalOf(findings, declaring);
  if (refusal !== undefined) throw new UserError(refusal);
  return { notes: notesOf(findings, declaring), keyless };
}

async function roomFindings({ live, way, workspace }: Import, old: OldDatabase, { wal }: Target): Promise<Finding[]> {
  const { docker } = live;
  const { nodes } = await readExistingCluster(live, { askEntryPoint: false });
  const servers = nodes
    .map(({ container }) => container)
    .filter((name) => docker.engineOf(name).machine?.state !== 'lost');
  const temporary = way === 'subscription' ? 0 : Math.max(old.bytes - old.indexBytes, 0);
  const temporaryIs = { what: 'the dump', engine: workspace.old.engine };
  try {
    await expectRoom(docker, servers, { database: old.bytes, wal, temporary, temporaryIs });
    return [];
  } catch (error) {
    if (!isRefusal(error)) throw error;
    return [{ text: error.message }];
  }
}
