/** The safety rules that a server enforces. Each test has been seen to fail without its rule. */
import { describe } from 'vitest';
import { shareServers, type Forming } from '../../../support/shared-servers.js';
import { ServerGroup } from '../server-group.js';
import { barrier } from './barrier.js';
import { crash } from './crash.js';
import { electedAgain } from './elected-again.js';
import { expectation } from './expectation.js';
import { fence } from './fence.js';
import { freeze } from './freeze.js';
import { lease } from './lease.js';
import { logins } from './logins.js';
import { promotion } from './promotion.js';
import { streams } from './streams.js';
import { walOnDisk } from './wal-on-disk.js';

/** Replay waits for readers for as long as they read. */
const patientReplay = () => [
  '--env',
  "PGRAFT_POSTGRES_SETTINGS=shared_buffers = '32MB'\nmax_standby_streaming_delay = '-1'\nmax_standby_archive_delay = '-1'",
];

describe('three servers', () => {
  const group = formed(async ({ own }) => {
    const three = own(await ServerGroup.create(['primary', 'replica1', 'replica2'], patientReplay));
    await three.form();
    return three;
  });
  streams(group);
  freeze(group);
  walOnDisk(group);
  promotion(group);
  logins(group);
  expectation(group);
  crash(group);
  lease(group);
  fence(group);
  barrier(group);
});

describe('one server', () => {
  const group = formed(async ({ own }) => {
    const one = own(await ServerGroup.create(['primary']));
    one.primary.configure();
    await one.initialize();
    await one.primary.query('SELECT pgraft_init()');
    return one;
  });
  electedAgain(group);
});

/** One group for all tests of a `describe`. */
function formed(form: (forming: Forming) => Promise<ServerGroup>): () => ServerGroup {
  let made: ServerGroup | undefined;
  const group = () => {
    if (made === undefined) throw new Error('the group was not formed; see the error of beforeAll');
    return made;
  };
  shareServers(async (forming) => {
    made = await form(forming);
  });
  return group;
}
