/** Connects to both sides of an import. It changes nothing. */
import type { Live } from '../../access/open.js';
import { runSql } from '../../access/programs.js';
import { escapeLiteral as literal } from '../../access/sql.js';
import type { Report } from '../../lib/report.js';
import { applicationName, importId, stagingName } from './names.js';
import { primarySessions } from './primary.js';
import type { Import, ImportRequest, Workspace } from './types.js';
import { withWorkspace } from './workspace.js';

export interface ImportTools {
  readonly live: Live;
  readonly report: Report;
  readonly end: AbortSignal;
  /** Of the old server. */
  readonly password: string;
}

/** For the forms of the command. */
export interface CommandTools extends ImportTools {
  /** The second Ctrl-C, which also ends the cleanup. */
  readonly insist: AbortSignal;
  /** @throws UserError unless the user agrees */
  readonly confirm: (question: string) => Promise<void>;
}

const systemSql = 'select system_identifier from pg_control_system();';

export async function withImport<T>(
  request: ImportRequest,
  tools: ImportTools,
  work: (run: Import) => Promise<T>,
): Promise<T> {
  const { live, report, end, password } = tools;
  const primary = primarySessions(live, end);
  const ofCluster = await runSql(
    await primary(),
    `${systemSql} select to_json(pg_get_userbyid(datdba)) from pg_database where datname = ${literal(request.database)}`,
  );
  const [system = '', ownerJson = '""'] = ofCluster.trim().split('\n');
  const owner = JSON.parse(ownerJson) as string;
  return withWorkspace(live, { address: request.address, password }, end, async (workspace) => {
    const ofOld = await runSql(
      workspace.old,
      `${systemSql} select oid from pg_database where datname = current_database()`,
    );
    const id = importId(live.prefix, request, [system, ofOld]);
    const staging = stagingName(id);
    return work({ ...request, id, staging, owner, workspace: named(workspace, id), primary, live, report, end });
  });
}

/** `run` in a new workspace, and with another signal. It needs no primary. */
export async function withNewWorkspace<T>(
  run: Import,
  { password, end }: Pick<ImportTools, 'password' | 'end'>,
  work: (run: Import) => Promise<T>,
): Promise<T> {
  const { live, address, id } = run;
  return withWorkspace(live, { address, password }, end, async (workspace) =>
    work({ ...run, workspace: named(workspace, id), primary: primarySessions(live, end), end }),
  );
}

function named(workspace: Workspace, id: string): Workspace {
  const { old } = workspace;
  return { ...workspace, old: { ...old, variables: { ...old.variables, PGAPPNAME: applicationName({ id }) } } };
}
