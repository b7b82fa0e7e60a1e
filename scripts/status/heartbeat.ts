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

/** It does not read the record with the URL, which an error could quote. The servers of a release have none of these files. */
const query = `
  select case when declaration is json then declaration::jsonb #>> '{value,cluster,heartbeat}' end as variable,
         (pg_stat_file('${recordFile('heartbeat')}', true)).size is not null as "hasRecord",
         pg_read_file('${heartbeatFile}', true) as report, extract(epoch from now())::float8 as now
    from pg_read_file('${recordFile(declarationRecord.name)}', true) declaration`;

const row = z.object({ variable: z.string(), hasRecord: z.boolean(), report: z.string().nullable(), now: z.number() });

type Answer = ReturnType<typeof answerOf>;

/** Undefined if no server that answers has a declaration with `heartbeat`. */
export async function readHeartbeat(
  sql: Sql,
  view: ClusterView,
  deadline: number,
  onUnknown: OnUnknown,
): Promise<HeartbeatView | undefined> {
  const read = await readEach(
    answeringServers(view),
    async ({ id, endpoint }) => {
      const [found] = await sql.query(endpoint, query, { deadline });
      return typeof found?.['variable'] === 'string' ? [answerOf(id, row.parse(found))] : [];
    },
    onUnknown,
  );
  const answers = read.flat();
  const [newest] = answers.toSorted((one, other) => other.called - one.called);
  if (newest === undefined) return undefined;
  const { variable, called, id } = newest;
  const lastCall = called === 0 ? null : { at: new Date(called * 1000).toISOString(), id };
  return { variable, lastCall, stopped: whyStopped(view, answers) };
}

/** The report is that of images/server/node/loop/heartbeat.sh. */
function answerOf(id: number, { variable, hasRecord, report, now }: z.infer<typeof row>) {
  const values = (name: string) =>
    (report ?? '').split('\n').flatMap((line) => (line.startsWith(`${name}=`) ? line.slice(name.length + 1) : []));
  return {
    ...{ id, variable, hasRecord },
    isRecent: now - Number(values('checked')[0]) <= longestSilence,
    isCaller: values('caller').length > 0,
    called: Number(values('called')[0]) || 0,
    faults: values('fault').map(serverMessage),
  };
}

function whyStopped(view: ClusterView, answers: readonly Answer[]): string[] {
  const primary = primaryOf(view);
  // a former primary's report stays for some seconds
  const candidates = answers.filter(({ id }) => primary === undefined || id === primary.id);
  const recent = candidates.filter(({ isRecent }) => isRecent);
  const telling = recent.find(({ isCaller }) => isCaller) ?? recent.find(({ faults }) => faults.length > 0);
  if (telling !== undefined) return telling.faults;
  const lacking = candidates.find(({ hasRecord }) => !hasRecord);
  if (lacking !== undefined) return [`${nameOf(view, lacking.id)} has no URL; ${commandName('start')} sends it`];
  return ['the server that makes the calls has not reported a check yet; it checks every 15 s'];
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
