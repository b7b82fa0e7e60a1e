/** R41: the vote of a server that is rewound moves to pgraft-voter and back, and the primary needs it meanwhile. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { byDepth } from '../support/depth.js';
import { eventually } from '../support/eventually.js';
import { docker } from '../support/shell.js';
import { FaultCluster, type FaultServer } from './fault-cluster.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { kill, start } from './verbs/containers.js';
import { saturate } from './verbs/machine.js';
import { unhurried, whole } from './verify.js';
import { shareCheckpoint, writeAlone } from './write-alone.js';

const { loops, rewinds, deadline } = byDepth({
  small: { loops: 8, rewinds: 1, deadline: 90_000 },
  full: { loops: 30, rewinds: 20, deadline: 300_000 },
});

/** Longer than a lease and the primary's patience after it. */
const gapSeconds = 4;

/** Both programs that hold the vote start late. @returns what undoes it */
async function widenGaps(server: FaultServer): Promise<() => Promise<void>> {
  const forBoth = async (script: string) => {
    const loop = `mkdir -p /tmp/late; for name in postgres pgraft-voter; do path=$(type -P $name); ${script}; done`;
    await docker('exec', '--user', 'root', server.container, 'bash', '-ec', loop);
  };
  const wrapper = `'#!/bin/sh' 'case $1 in -D | /*) sleep ${gapSeconds} ;; esac' "exec /tmp/late/$name \\"\\$@\\""`;
  await forBoth(`mv $path /tmp/late; printf '%s\\n' ${wrapper} >$path; chmod 755 $path`);
  return async () => forBoth('mv /tmp/late/$name $path');
}

describe('with one of three servers dead, the rewind of another', () => {
  let cluster: FaultCluster;

  beforeAll(async () => {
    cluster = await FaultCluster.form(3, { settings: "shared_buffers = '32MB'" });
    await whole(cluster, 90_000);
  });
  saveLogsOfFailed('moving-vote', () => cluster);
  afterAll(() => {
    cluster.remove();
  });

  /** Leaves the primary diverged and killed, and only its successor alive. */
  async function loseTwo(diverged: FaultServer): Promise<{ survivor: FaultServer; dead: FaultServer }> {
    await shareCheckpoint(diverged);
    await writeAlone(diverged);
    await kill(diverged).inject();
    const survivor = await cluster.primary(deadline);
    const [dead] = cluster.others(diverged).filter((server) => server !== survivor) as [FaultServer];
    await kill(dead).inject();
    return { survivor, dead };
  }

  /** @returns how many terms began between its request for a rewind and the first commit that it confirms */
  async function termsOfRewind(diverged: FaultServer, survivor: FaultServer): Promise<number> {
    const since = new Date();
    await start(diverged);
    const commit = async () =>
      survivor.query("SELECT pg_logical_emit_message(true, 'test', '')").then(() => '', String);
    await eventually('a commit', commit, (failure) => failure === '', deadline, unhurried);
    const { current_term: term } = await survivor.status();
    const log = await diverged.log(since);
    expect(log).toContain('rewinding from last common checkpoint');
    return term - Number(/has to make its data fit that of node \d+, in term (\d+)/.exec(log)?.[1]);
  }

  it(`costs no term if its vote is away for ${gapSeconds} s, twice`, async () => {
    const diverged = await cluster.primary();
    const undo = await widenGaps(diverged);
    const { survivor, dead } = await loseTwo(diverged);
    try {
      expect(await termsOfRewind(diverged, survivor)).toBe(0);
    } finally {
      await undo();
      await start(dead);
    }
  });

  it.each(Array.from({ length: rewinds }, (_, index) => index + 1))(
    `costs no term beside ${loops} busy loops (%i)`,
    async () => {
      await whole(cluster, deadline, unhurried);
      const diverged = await cluster.primary();
      const { survivor, dead } = await loseTwo(diverged);
      const load = saturate(deadline, loops);
      try {
        await load.inject();
        expect(await termsOfRewind(diverged, survivor)).toBe(0);
      } finally {
        await load.heal();
        await start(dead);
      }
    },
    3 * deadline,
  );
});
