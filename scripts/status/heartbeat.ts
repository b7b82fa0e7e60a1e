/** The heartbeat's last call, and why it makes none. It changes no verdict: a dead receiver must not fail a deploy. */
import * as z from 'zod';
import { commandName, serverMessage } from '../../base/commands.mjs';
import { declarationRecord } from '../access/declaration-record.js';
import { heartbeatFile, recordFile } from '../access/image/paths.js';
import { readEach, type OnUnknown, type Sql } from '../access/sql.js';
import type { HeartbeatView } from '../access/view-details.js';
import { answeringServers, findNode, primaryOf, type ClusterView } from '../access/view.js';
import { ageText, momentText } from './backup-lines.js';
import type { Paint } from './format.js';

/** Seconds. A server checks four times a minute. */
const longestSilence = 90;

const unreported = 'the server that makes the calls has not reported a check yet; it checks every 15 s';

/** So much of the record `heartbeat` has its revision and none of its URL, which an error could quote. */
const headBytes = 50;

/** The servers of 0.3.0 and before have none of these files. */
const query = `
  select case when declaration is json then declaration::jsonb #>> '{value,cluster,heartbeat}' end as variable,
         pg_read_file('${recordFile('heartbeat')}', 0, ${headBytes}, true) as head,
         pg_read_file('${heartbeatFile}', true) as report, extract(epoch from now())::float8 as now
    from pg_read_file('${recordFile(declarationRecord.name)}', true) declaration`;

const row = z.object({
  variable: z.string(),
  head: z.string().nullable(),
  report: z.string().nullable(),
  now: z.number(),
});

type Answer = ReturnType<typeof answerOf>;

/** Undefined if no server that answers has a declaration with `heartbeat`. */
export async function readHeartbeat(
  sql: Sql,
  view: ClusterView,
  deadline: number,
  onUnknown: OnUnknown,
): Promise<HeartbeatView | undefined> {
  const answers = await readAnswers(sql, view, deadline, onUnknown);
  const [newest] = answers.toSorted((one, other) => other.called - one.called);
  if (newest === undefined) return undefined;
  const { variable, called, id } = newest;
  const lastCall = called === 0 ? null : { at: new Date(called * 1000).toISOString(), id };
  return { variable, lastCall, stopped: tellingOf(view, answers)?.faults ?? [whySilent(view, answers)] };
}

export interface CallOutcome {
  /** `withheld`: the cluster is not well, so no call is due. */
  readonly kind: 'arrived' | 'failed' | 'withheld' | 'unknown';
  /** Empty if it has arrived. */
  readonly reasons: readonly string[];
}

/** What has become of the calls of the newest URL. A report that may be about a former URL does not count. */
export async function readCallOutcome(sql: Sql, view: ClusterView, deadline: number): Promise<CallOutcome> {
  const answers = await readAnswers(sql, view, deadline);
  const telling = tellingOf(view, answers);
  if (telling?.calling === undefined) return { kind: 'unknown', reasons: [whySilent(view, answers)] };
  if (telling.hasFailed) return { kind: 'failed', reasons: telling.faults };
  return telling.called > 0 ? { kind: 'arrived', reasons: [] } : { kind: 'withheld', reasons: telling.faults };
}

async function readAnswers(sql: Sql, view: ClusterView, deadline: number, onUnknown?: OnUnknown): Promise<Answer[]> {
  const read = await readEach(
    answeringServers(view),
    async ({ id, endpoint }) => {
      const [found] = await sql.query(endpoint, query, { deadline });
      return typeof found?.['variable'] === 'string' ? [answerOf(id, row.parse(found))] : [];
    },
    onUnknown,
  );
  return read.flat();
}

/** The report is that of images/server/node/loop/heartbeat.sh. */
function answerOf(id: number, { variable, head, report, now }: z.infer<typeof row>) {
  const values = (name: string) =>
    (report ?? '').split('\n').flatMap((line) => (line.startsWith(`${name}=`) ? line.slice(name.length + 1) : []));
  return {
    ...{ id, variable },
    /** The revision of its record with the URL; 0 without one. */
    stored: Number(/"revision":(\d+)/.exec(head ?? '')?.[1] ?? 0),
    /** The revision that the report is about. A server of 0.4.0 does not tell it. */
    calling: values('revision').map(Number)[0],
    isRecent: now - Number(values('checked')[0]) <= longestSilence,
    isCaller: values('caller').length > 0,
    hasFailed: values('failed').length > 0,
    called: Number(values('called')[0]) || 0,
    faults: values('fault').map(serverMessage),
  };
}

/** A former primary's report stays for some seconds. */
function candidatesOf(view: ClusterView, answers: readonly Answer[]): Answer[] {
  const primary = primaryOf(view);
  return answers.filter(({ id }) => primary === undefined || id === primary.id);
}

function newestRevision(answers: readonly Answer[]): number {
  return Math.max(...answers.map(({ stored }) => stored));
}

/** The answer that tells whether the newest URL is called, or why not. */
function tellingOf(view: ClusterView, answers: readonly Answer[]): Answer | undefined {
  const current = candidatesOf(view, answers).filter(
    ({ isRecent, stored, calling = stored }) => isRecent && calling === newestRevision(answers),
  );
  return current.find(({ isCaller }) => isCaller) ?? current.find(({ faults }) => faults.length > 0);
}

function whySilent(view: ClusterView, answers: readonly Answer[]): string {
  if (answers.length === 0) return 'no server answers';
  const lacking = candidatesOf(view, answers).find(({ stored }) => stored === 0 || stored < newestRevision(answers));
  if (lacking === undefined) return unreported;
  const has = lacking.stored === 0 ? 'has no URL' : 'lacks the newest URL';
  return `${nameOf(view, lacking.id)} ${has}; ${commandName('start')} sends it`;
}

function nameOf(view: ClusterView, id: number): string {
  return findNode(view, id)?.container ?? `node ${id}`;
}

/** Pure. */
export function heartbeatLines(view: ClusterView, { lastCall, stopped }: HeartbeatView, paint: Paint): string[] {
  const call = ({ at, id }: NonNullable<typeof lastCall>) =>
    `${momentText(Date.parse(at))} (${ageText(view, Date.parse(at))}), by ${nameOf(view, id)}`;
  return [
    `Last call: ${lastCall === null ? 'none is known' : call(lastCall)}`,
    stopped.length === 0 ? paint.good('Calls: every minute') : paint.notable('Calls: none at present'),
    ...stopped.map((reason) => paint.notable(`- ${reason}`)),
  ];
}

/** Pure. */
export function heartbeatRemarks({ heartbeat, takenAt }: ClusterView): string[] {
  if (heartbeat === undefined || heartbeat.stopped.length === 0) return [];
  const { stopped, lastCall } = heartbeat;
  if (!stopped.includes(unreported)) return [`no call of the heartbeat arrives at present: ${stopped.join('; ')}`];
  // a new primary has no report for some seconds, and no call is overdue then
  if (lastCall !== null && Date.parse(takenAt) - Date.parse(lastCall.at) <= longestSilence * 1000) return [];
  return [`it is not known whether the heartbeat makes its calls: ${unreported}`];
}
