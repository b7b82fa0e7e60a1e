/** Every benchmark, in the order in which they run. Each gives figures to docs/reference/performance.md, or checks a release. */
import type { Benchmark } from '../kit.js';
import { bucket } from './bucket.js';
import { clone } from './clone.js';
import { commands } from './commands.js';
import { importing } from './import.js';
import { diagnose } from './diagnose.js';
import { loads } from './loads.js';
import { majorUpgrade } from './major-upgrade.js';
import { outage } from './outage.js';
import { patroni } from './patroni.js';
import { pooler } from './pooler.js';
import { queue } from './queue.js';
import { release } from './release.js';
import { requests } from './requests.js';
import { restore } from './restore.js';
import { session } from './session.js';
import { timeline } from './timeline.js';
import { tls } from './tls.js';
import { verify } from './verify.js';

export const benchmarks: readonly Benchmark[] = [
  outage,
  patroni,
  timeline,
  loads,
  release,
  commands,
  clone,
  restore,
  bucket,
  queue,
  requests,
  pooler,
  session,
  verify,
  importing,
  diagnose,
  majorUpgrade,
  tls,
];
