/** The heartbeat's rounds, with a played clock, curl and psql. test/cluster/heartbeat has the real ones. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { hookCluster } from '../../../cluster/container-definition.js';
import { checkSettings } from '../../../cluster/settings/checks.js';
import { readDuration } from '../../../cluster/settings/duration.js';
import { dayMs, dueAt, firstIn } from '../../../cluster/certificates.js';
import { issued } from '../../support/certificates.js';
import { monitoringDirectory, readAlerts } from '../../support/monitoring-files.js';
import { NodeShell, volume } from './node-shell.js';

const url = 'https://receiver.example.com/ping/secret-token';
const run = 'var/run/postgresql/pgraft-node';

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
  node.program(
    'curl',
    `cd "$PGRAFT_ROOT"; echo "$*" >>arguments; last="\${*: -1}"
     if [[ "$last" == http://* ]]; then last="\${last#http://}"; exec cat "metrics/\${last%/metrics}" 2>/dev/null; fi
     cat >>calls; read -r status code text <receiver; printf %b "$text$code"; exit "$status"`,
  );
  node.program(
    'psql',
    'cd "$PGRAFT_ROOT"; case "$(cat)" in *pgraft_archives*) cat sound ;; *pgraft-watch*) cat pool ;; *) cat archives ;; esac',
  );
  const files = { calls: '', receiver: '0 200 OK\n', sound: '1\n', archives: '1\n', pool: '1\n' };
  for (const [name, text] of Object.entries(files)) node.write(name, text);
  record('heartbeat', { url });
});
afterEach(() => {
  node.dispose();
});

function record(name: string, value: object): void {
  node.write(`${volume}/cluster/records/${name}.json`, JSON.stringify({ name, revision: 1, value }));
}

const metricsOf = (name: string) => `metrics/pgraft-${name}:8008`;
const disk = 'pgraft_volume_free_bytes 100\npgraft_volume_size_bytes 1000\n';

/** A cluster that is well, and whose first server is the primary. */
function declare(settings: object = {}): void {
  const cluster = hookCluster(checkSettings({ ...settings }, 'the test'), 'image');
  record('declaration', { cluster });
  const [, ...standbys] = cluster.nodes;
  const lags = standbys.map(({ name }) => `pgraft_standby_lag_bytes{standby="${name}"} 0\n`).join('');
  const isSafe = cluster.nodes.filter(({ reportReplica }) => reportReplica !== true).length >= 3;
  const ofPrimary = `pgraft_writable 1\npgraft_failover_safe ${Number(isSafe)}\n${lags}`;
  const ofFollower =
    'pgraft_standby_cluster_following 1\npgraft_standby_cluster_delay_seconds 3600\npgraft_standby_cluster_lag_seconds 3900\n';
  for (const { id, name, address, healthPort = 0 } of cluster.nodes) {
    const own = cluster.standbyOf ? `pgraft_writable 0\n${ofFollower}` : id === 1 ? ofPrimary : 'pgraft_writable 0\n';
    node.write(address === undefined ? metricsOf(name) : `metrics/${address}:${healthPort}`, own + disk);
  }
  if (cluster.standbyOf) node.write(`${volume}/cluster/follow/source`, 'copy east 3600\n');
  else if (cluster.backup) {
    node.write(`${volume}/cluster/backup.d/store.conf`, 'repo1-path=/backups/one\n');
    const stop = Math.floor(Date.now() / 1000) - 25 * 3600;
    node.write(`${run}.backups`, JSON.stringify([{ backup: [{ timestamp: { stop } }] }]));
  }
}

/** Runs a round at each number, which is a time in seconds, and each text as bash. @returns the times of the calls */
function play(steps: readonly (number | string)[], name = 'primary') {
  const statements = steps.map((step) =>
    typeof step === 'string'
      ? step
      : `second=${step}; heartbeat_round || true; [[ ! -s calls ]] || echo ${step}; : >calls`,
  );
  const script = ['cd "$PGRAFT_ROOT"; clock() { now=$((second * 1000)); }', ...statements].join('\n');
  const { status, stdout, stderr } = node.call(script, [], { PGRAFT_NAME: name });
  expect(status, stderr).toBe(0);
  const report = node.has('dev/shm/pgraft-node.heartbeat') ? node.read('dev/shm/pgraft-node.heartbeat') : '';
  const faults = report.split('\n').flatMap((line) => /^fault=(.*)/.exec(line)?.[1] ?? []);
  return { calls: stdout.split('\n').filter(Boolean).map(Number), faults, report, log: stderr };
}

const edit = (name: string, from: string, to: string) => `sed -i 's/${from}/${to}/' ${metricsOf(name)}`;
const s3 = { bucket: 'backups', endpoint: 'store.example.com' };
const standby = { backup: { s3 }, standbyOf: { cluster: 'east' } };

describe('the conditions', () => {
  const alerts = new Map(readAlerts().map((alert) => [alert.alert, alert]));
  const printed = (statements: string) => node.call(statements).stdout.trim();
  const covered = () => printed('echo "${!heartbeat_patience[@]}"').split(' ');

  it('are tolerated for as long as their alerts wait', () => {
    const ours = printed('echo "${heartbeat_patience[@]}"').split(' ').map(Number);
    const theirs = covered().map((name) => {
      const alert = alerts.get(name);
      const inExpression = /unsafe_seconds > (\d+)/.exec(alert?.expr ?? '')?.[1];
      return alert && readDuration(alert.for ?? `${inExpression ?? 0}s`, 's');
    });
    expect(ours).toEqual(theirs);
  });

  it.each([
    ['PgraftDiskNearlyFull', 'pgraft_volume_free_bytes / pgraft_volume_size_bytes < $(jq -n $least_free_percent/100)'],
    ['PgraftArchivingLate', 'pgraft_archive_waiting_seconds > $longest_wal_wait'],
    ['PgraftBackupMissing', 'time() - pgraft_backup_last_timestamp_seconds > $oldest_backup_hours * 3600'],
    [
      'PgraftStandbyClusterLags',
      'pgraft_standby_cluster_lag_seconds - pgraft_standby_cluster_delay_seconds > $longest_follow_lag',
    ],
  ])('have the limit of %s', (name, expression) => {
    expect(printed(`echo "${expression}"`)).toBe(alerts.get(name)?.expr);
  });

  it('are those of the guide, which names every other alert as not covered', () => {
    const guide = readFileSync(join(monitoringDirectory, '../docs/guide/monitoring.md'), 'utf8');
    const [, table = '', rest = ''] =
      /### When the calls stop([^]*)### What it does not cover([^]*?)\n## /.exec(guide) ?? [];
    const named = (text: string) => [...new Set(text.match(/Pgraft\w+/g))].sort();
    // these two stop the calls at once
    const ours = [...covered(), 'PgraftNoWrites', 'PgraftCertificateExpires'].sort();
    expect(named(table)).toEqual(ours);
    expect(named(rest)).toEqual([...alerts.keys()].filter((name) => !ours.includes(name)).sort());
  });
});

describe('a cluster that is well', () => {
  const hosts = { 1: 'root@192.0.2.1', 2: 'root@192.0.2.2', 3: 'root@192.0.2.3' };

  it.each([
    { nodes: 1 },
    { nodes: 2 },
    { nodes: 3, reportReplicas: [3] },
    { backup: true },
    { pooler: true },
    { hosts, healthPort: 8010 },
    standby,
  ])('gets a call from its first server every minute: %j', (settings) => {
    declare(settings);
    expect(play([0, 15, 45, 60])).toMatchObject({ calls: [0, 60], faults: [], log: '' });
    expect(play([0], 'replica1').calls).toEqual([]);
  });

  it('needs no recent backup if they are made by hand', () => {
    declare({ backup: { schedule: 'never' } });
    node.write(`${run}.backups`, '[{"backup":[]}]');
    expect(play([0]).calls).toEqual([0]);
  });
});

describe('a fault', () => {
  const backup = { backup: true };

  it.each<[string, object, string, number]>([
    ['pgraft-replica4 is down', { nodes: 5 }, `rm ${metricsOf('replica4')}`, 120],
    ['pgraft-replica3 is down', { nodes: 4, reportReplicas: [4] }, `rm ${metricsOf('replica3')}`, 120],
    ['pgraft-replica1 does not stream', { nodes: 5 }, edit('primary', '.*replica1.*', ''), 600],
    ['commits wait', { nodes: 2 }, edit('primary', '.*replica1.*', ''), 120],
    ['a failover is not safe', {}, edit('primary', 'safe 1', 'safe 0'), 120],
    ['no pooler for writes reaches the primary', { pooler: true }, 'echo 0 >pool', 120],
    ['no pooler for writes reaches the primary', { nodes: 1, pooler: true }, 'rm pool', 120],
    ['the disk of pgraft-replica2 has less than 10 % left', {}, edit('replica2', 'bytes 100$', 'bytes 99'), 300],
    ['the disk of pgraft-replica2 is not known', {}, edit('replica2', '.*volume.*', ''), 300],
    ['the primary is late in archiving its WAL', backup, 'echo 0 >archives', 300],
    ['the primary archives nothing', backup, 'rm "$store_file"', 300],
    ['the last backup has failed', backup, 'touch "$backup_failure_file"', 900],
    ['may lack a file', backup, 'touch "$recovery_problem_file"', 300],
    ['no backup of the last 26 hours', backup, `echo '[{"backup":[{"timestamp":{"stop":1}}]}]' >"$backups_file"`, 3600],
    ['no backup of the last 26 hours is known', backup, 'rm "$backups_file"', 3600],
    ['pgraft-replica1 does not follow', standby, edit('replica1', 'following 1', 'following 0'), 300],
    ['pgraft-replica1 lags', standby, edit('replica1', '3900', '3901'), 60],
  ])('"%s" stops the calls at its threshold', (fault, settings, cause, seconds) => {
    declare(settings);
    const { calls, faults, log } = play([0, cause, seconds - 1, seconds, seconds + 60]);
    expect(calls).toEqual([0, seconds - 1]);
    expect(faults).toEqual([expect.stringContaining(fault)]);
    expect(log.split(fault)).toHaveLength(2);
    // the server restarts
    expect(play([seconds + 75]).calls).toEqual([]);
  });

  it.each([
    ['no server reports that it accepts writes', edit('primary', 'writable 1', 'writable 0')],
    ['no server reports that it accepts writes', 'echo west >"$demoted_file"'],
    ['the newest commits cannot be restored', 'echo 0 >sound'],
    ['a query that checks the backup archive has failed', 'rm sound'],
    ['the record of the declared servers cannot be read', 'echo { >"$cluster_dir/records/declaration.json"'],
  ])('"%s" stops them at once: %s', (fault, cause) => {
    declare(backup);
    expect(play([0, 45, cause, 60])).toMatchObject({ calls: [0], faults: [expect.stringContaining(fault)] });
  });

  it('that is repaired lets the next round call', () => {
    declare();
    const [cause, repair] = [edit('primary', 'safe 1', 'safe 0'), edit('primary', 'safe 0', 'safe 1')];
    expect(play([0, cause, 120, repair, 135])).toMatchObject({ calls: [0, 135], faults: [] });
  });

  it('stays while its server is silent for a round', () => {
    declare({ nodes: 5 });
    const fill = edit('replica2', 'bytes 100$', 'bytes 20');
    const { calls, faults } = play([0, fill, 300, `rm ${metricsOf('replica2')}`, 315]);
    expect({ calls, faults }).toEqual({ calls: [0], faults: [expect.stringContaining('the disk of pgraft-replica2')] });
  });

  it('is none in a report replica that finishes its queries before it streams again', () => {
    declare({ nodes: 4, reportReplicas: [4] });
    const serves = `echo 'pgraft_role{role="standby"} 1' >>${metricsOf('replica3')}`;
    const stops = edit('replica3', 'standby"} 1', 'standby"} 0');
    expect(play([0, serves, edit('primary', '.*replica3.*', ''), 900, stops, 1_500]).calls).toEqual([0, 900]);
  });

  it('keeps its age through a failover', () => {
    declare();
    const failover = `sed 's/replica1/primary/; s/safe 1/safe 0/' ${metricsOf('primary')} >${metricsOf('replica1')}; rm ${metricsOf('primary')}`;
    const { calls, faults } = play([0, failover, 15, 75, 135], 'replica1');
    expect(calls).toEqual([15, 75]);
    expect(faults).toEqual([expect.stringContaining('pgraft-primary is down'), 'a failover is not safe']);
  });

  it("of a standby cluster's first server lets the next one call", () => {
    declare(standby);
    expect(play([0, `rm ${metricsOf('primary')}`, 15, 135], 'replica1').calls).toEqual([15]);
  });
});

describe('poolers that do not reach the primary', () => {
  beforeEach(() => {
    node.write('pool', '0\n');
  });

  it.each([{}, { ...standby, pooler: true }])('are no fault in %j', (settings) => {
    declare(settings);
    expect(play([0, 120, 240]).calls).toEqual([0, 120, 240]);
  });

  it('get two minutes after a deploy has added them, and count no more once one has removed them', () => {
    const declaration = `${volume}/cluster/records/declaration.json`;
    declare({ pooler: true });
    node.write('with', node.read(declaration));
    declare();
    node.write('without', node.read(declaration));
    const steps = [0, `cp with ${declaration}`, 60, 120, `cp without ${declaration}`, 135];
    expect(play(steps).calls).toEqual([0, 60, 135]);
  });

  it('get no more time through a failover', () => {
    declare({ pooler: true });
    const failover = `sed 's/replica1/primary/' ${metricsOf('primary')} >${metricsOf('replica1')}; ${edit('primary', 'writable 1', 'writable 0')}`;
    expect(play([0, failover, 15, 'echo 1 >pool', 30], 'replica1').calls).toEqual([30]);
  });
});

describe('a certificate', () => {
  const [ofLeaf, ofAuthority] = ['the TLS certificate', 'a CA of the TLS certificate'].map(
    (what) => `${what} is about to expire, or has expired`,
  );
  /** Its days in all, and those that are left. */
  type Life = readonly [number, number];
  const long: Life = [3_650, 1_000];

  /** `openssl ca` is the one command that takes both dates in every version. @returns the PEM */
  function sign(name: string, issuer: string, [life, left]: Life): string {
    const [from = '', until = ''] = [left - life, left].map((days) =>
      new Date(Date.now() + days * dayMs).toISOString().replaceAll(/[-:T]|\.\d+/g, ''),
    );
    node.write('ca/index', '');
    node.write(
      'ca/config',
      `[ca]\ndefault_ca=own\n[own]\ndatabase=index\nnew_certs_dir=.\nserial=serial\ndefault_md=sha256\npolicy=any
       [any]\ncommonName=supplied\n[added]\nbasicConstraints=CA:${String(name !== 'leaf')}\n`,
    );
    const script = `
      [ -e $1.key ] || openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$1 -keyout $1.key -out $1.csr
      if [ $1 = $2 ]; then signer=-selfsign; else signer="-cert $2.crt"; fi
      openssl ca -batch -notext -rand_serial -config config -extensions added $signer -keyfile $2.key -startdate $3 -enddate $4 -in $1.csr -out $1.crt`;
    execFileSync('sh', ['-ec', script, 'sh', name, issuer, from, until], { cwd: join(node.root, 'ca'), stdio: 'pipe' });
    return node.read(`ca/${name}.crt`);
  }

  /** @returns the faults of a server that has these certificates */
  function faultsWith(chain: string, authority: string, settings: object = { nodes: 1 }): string[] {
    declare(settings);
    node.write('chain', chain);
    node.write(`${volume}/cluster/tls`, `authority=${Buffer.from(authority).toString('base64')}\n`);
    const { calls, faults } = play(['mkdir -p "$configuration_dir"; cp chain "$certificate_file"', 0]);
    expect(calls).toEqual(faults.length === 0 ? [0] : []);
    return faults;
  }

  it.each<[Life, Life, Life, string | undefined]>([
    [[730, 7.1], long, long, undefined],
    [[730, 6.9], long, long, ofLeaf],
    [[730, -1], long, long, ofLeaf],
    [[6, 0.7], long, long, undefined],
    [[6, 0.5], long, long, ofLeaf],
    [[6, 0.7], [3_650, 7.1], [3_650, 7.1], undefined],
    [[6, 0.7], [3_650, 6.9], long, ofAuthority],
    [[90, 80], long, [3_650, 6.9], ofAuthority],
  ])('with the days %j, from a CA with %j and a root with %j, gives the fault: %s', (leaf, middle, root, fault) => {
    const authority = sign('root', 'root', root);
    const intermediate = sign('middle', 'root', middle);
    expect(faultsWith(sign('leaf', 'middle', leaf) + intermediate, authority)).toEqual([fault ?? []].flat());
  });

  it('is no fault if clients do not need it', () => {
    const expired = sign('other', 'other', [3_650, -1]) + sign('root', 'root', [3_650, -1]);
    const crossSigned = sign('root', 'other', [3_650, 1]);
    const authority = expired + sign('root', 'root', long);
    expect(faultsWith(sign('leaf', 'root', long) + crossSigned, authority)).toEqual([]);
  });

  it("of the cluster's own is due for renewal long before the calls stop, in a standby cluster too", async () => {
    const aged = async (days: number) => issued({ now: Date.now() - days * dayMs });
    const [due, late] = await Promise.all([aged(700), aged(724)]);
    expect(dueAt(firstIn(due.certificate))).toBeLessThan(Date.now());
    expect(faultsWith(due.key + due.certificate, due.authority)).toEqual([]);
    expect(faultsWith(late.key + late.certificate, late.authority, standby)).toEqual([ofLeaf]);
  });

  it('that cannot be read is a fault', () => {
    expect(faultsWith(sign('leaf', 'leaf', long), '')).toEqual([expect.stringContaining('cannot be read')]);
  });
});

describe('the URL', () => {
  beforeEach(() => {
    declare({ nodes: 1 });
  });

  it('goes only to the standard input of curl', () => {
    const { stderr } = node.call('heartbeat_round', [], { PGRAFT_NAME: 'primary' });
    expect(node.read('calls')).toBe(`url = ${url}\n`);
    expect(stderr + node.read('arguments') + node.read('dev/shm/pgraft-node.heartbeat')).not.toContain('example.com');
  });

  it.each([
    ['0 404', 'the receiver answers with HTTP status 404'],
    ['0 301', 'the receiver answers with HTTP status 301'],
    ['0 200 OK (not found)', 'the receiver answers "not found", with HTTP status 200'],
    [`63 200 \\0\\xff\\n<h1>Not Found</h1>\\n${url}`, 'the receiver answers "not found", with HTTP status 200'],
    ['0 200 OK (rate limited)', 'the receiver answers "rate limited", with HTTP status 200'],
    [`63 500 ${url}`, 'the receiver answers with HTTP status 500'],
    ['28 200', 'the receiver has not answered within 10 s'],
    ['56 000', "the call has failed with curl's exit status 56"],
  ])('is tried again in the next round after %s, which is no call', (answer, fault) => {
    node.write('receiver', `${answer}\n`);
    const { calls, faults, report, log } = play([0, 15]);
    expect({ calls, faults }).toEqual({ calls: [0, 15], faults: [fault] });
    expect(report).not.toContain('called=');
    expect(report).toContain('revision=1\ncaller=yes\nfailed=yes\n');
    expect(log.trim().split('\n')).toEqual([expect.stringContaining(fault)]);
    expect(log).not.toContain('example.com');
  });

  it.each(['0 204', '0 200 {"ok":true}', '63 200 the beginning of a long page'])(
    'counts as called after %s',
    (answer) => {
      node.write('receiver', `${answer}\n`);
      expect(play([0, 15])).toMatchObject({ calls: [0], faults: [] });
    },
  );

  it('is called at once when it has changed, and no more when it is deleted', () => {
    const change = (to: string) => `echo '{"value":${to}}' >"$cluster_dir/records/heartbeat.json"`;
    expect(play([0, change('{"url":"http://other"}'), 15, change('{}'), 90])).toMatchObject({
      calls: [0, 15],
      report: '',
    });
  });
});
