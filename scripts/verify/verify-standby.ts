/**
 * The checks that need no primary, for a standby cluster. The result is not recorded: after a promotion it would pass for
 * that of all checks, and after `follow` it would be about other data.
 */
import { commandName } from '../../base/commands.mjs';
import { openClusterSql, type Live } from '../access/open.js';
import { readExistingCluster } from '../access/read.js';
import type { SessionOptions } from '../access/sql.js';
import { sentenceOf, type Verification } from '../access/verification.js';
import type { ClusterView } from '../access/view.js';
import { whyNoLogin } from '../status/standby.js';
import { withStandbyRecords } from '../status/standby-records.js';
import { uncheckedProblems } from '../status/unchecked.js';
import { Estimate } from './estimate.js';
import { Inspection } from './inspection.js';
import { Jobs } from './jobs.js';
import type { Load } from './load.js';
import { AbandonedError } from './replay.js';
import { checkStandbyChecksums, checkStandbyHeaders } from './standby-pages.js';
import { admitServers, type VerifyOptions } from './verify-cluster.js';

export type StandbyVerification = Omit<Verification, 'primary' | 'term'>;

const limits = [
  'a standby cluster has no primary, so its servers are not compared, and rows, hint bits, indexes and WAL are not checked',
  "the checksums of the pages that have changed since a server's last restartpoint",
];

/** Each server is checked by itself, so none has to catch up with another. */
const noReplay = {
  mark: async () => Promise.resolve(''),
  reach: async () => Promise.resolve(),
  awaitCommitsOf: async () => Promise.resolve(),
};

/** @throws AbandonedError when no server answers, or it is not known which servers there should be */
export async function verifyStandby(live: Live, options: VerifyOptions): Promise<StandbyVerification> {
  const { report, end, load } = options;
  const began = new Date().toISOString();
  const view = await withStandbyRecords(live.docker, await readExistingCluster(live, { askEntryPoint: false }));
  const [unknown] = uncheckedProblems(view);
  if (unknown !== undefined) throw new AbandonedError(unknown);
  const stop = new AbortController();
  const interrupt = () => {
    stop.abort(end.reason);
  };
  end.throwIfAborted();
  const inspection = beginInspection(live, view, load, stop);
  end.addEventListener('abort', interrupt);
  try {
    await admitServers(inspection, options);
    const bytes = await inspection.withSessions({}, async (sql) => {
      await report.step('read the page checksums', async () =>
        checkStandbyChecksums(inspection, sql, live.docker, load),
      );
      return report.step('read the page headers', async () => checkStandbyHeaders(inspection, sql));
    });
    const { findings, gaps } = inspection;
    const servers = view.nodes.map(({ container }) => container);
    return { at: new Date().toISOString(), began, servers, bytes, findings, gaps, limits };
  } finally {
    end.removeEventListener('abort', interrupt);
  }
}

function beginInspection(live: Live, { nodes }: ClusterView, load: Load, stop: AbortController): Inspection {
  const { docker, prefix, secrets } = live;
  if (secrets === undefined)
    throw new AbandonedError(`the superuser password is not known; run ${commandName('start')} first`);
  const gaps = nodes.flatMap(({ container, postgres }) =>
    postgres.accepting ? [] : [{ server: container, problem: whyNoLogin(postgres.problem) }],
  );
  const [first, ...others] = nodes.flatMap(({ container, endpoint, postgres }) =>
    endpoint !== undefined && postgres.accepting ? [{ container, endpoint }] : [],
  );
  if (first === undefined) throw new AbandonedError(`no server can be checked: ${gaps.map(sentenceOf).join('; ')}`);
  const open = (options: SessionOptions) => openClusterSql(docker, prefix, secrets.superuser_password, options);
  const jobs = new Jobs(load, new Estimate(load, () => live.clock.now()), stop);
  // the first one stands in for the primary only to name the relation of a file
  const inspection = new Inspection(first, others, { replay: noReplay, open, stop }, jobs);
  inspection.gaps.push(...gaps);
  return inspection;
}
