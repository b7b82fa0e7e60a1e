/** Every benchmark, in the order in which they run. The limits are the project's own aims. */
import type { Benchmark } from '../kit.js';
import { backups } from './backups.js';
import { changing } from './changes.js';
import { clone } from './clone.js';
import { deploy, destroy, imageSize, noOp, plan, start } from './commands.js';
import { disaster } from './disaster.js';
import { everyday } from './everyday.js';
import { falseFailover } from './false-failover.js';
import { hostsDelay } from './hosts-delay.js';
import { hostsOutage } from './hosts-outage.js';
import { idle } from './idle.js';
import { loads } from './loads.js';
import { majorUpgrade } from './major-upgrade.js';
import { outage } from './outage.js';
import { patroni } from './patroni.js';
import { pooler } from './pooler.js';
import { requests } from './requests.js';
import { restore } from './restore.js';
import { revisions } from './revisions.js';
import { rewind } from './rewind.js';
import { roles } from './roles.js';
import { session } from './session.js';
import { sqlFunctions } from './sql-functions.js';
import { firstStart, idleStart } from './starts.js';
import { throughput } from './throughput.js';
import { timeline } from './timeline.js';
import { tls } from './tls.js';
import { verify } from './verify.js';

export const benchmarks: readonly Benchmark[] = [
  imageSize,
  start,
  deploy(3, 15),
  deploy(5, 20),
  deploy(9, 30),
  noOp,
  roles,
  everyday,
  requests,
  idleStart,
  firstStart,
  plan,
  changing,
  destroy(3),
  destroy(9),
  idle,
  outage,
  patroni,
  revisions,
  timeline,
  falseFailover,
  sqlFunctions,
  throughput,
  loads,
  backups,
  clone,
  disaster,
  restore,
  pooler,
  session,
  verify,
  rewind,
  majorUpgrade,
  hostsOutage,
  hostsDelay,
  tls,
];
