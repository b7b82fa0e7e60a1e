/** The steps that undo damage and edits by hand, which Terraform cannot see. */
import { askState } from '../../access/node-state.js';
import { openWatch } from '../../access/read.js';
import { copyTls } from '../../access/server-tls.js';
import { endPause } from '../leader/pause.js';
import { spreadPasswords } from '../shared/spread-passwords.js';
import { offerSettings, sendSecrets } from '../shared/node-commands.js';
import type { Run } from '../shared/step.js';

export async function resendSecrets({ cluster: { prefix, nodes }, docker, report, withLive }: Run): Promise<void> {
  const answers = await Promise.all(
    nodes.map(async ({ container }) => ({ container, answer: await askState(docker, container, 5_000) })),
  );
  const unconfigured = answers.filter(({ answer }) => answer.asked && answer.state.configured === 'no');
  if (unconfigured.length === 0) return;
  await withLive(async ({ secrets }) => {
    if (secrets?.formed !== true) return;
    await copyTls(prefix, docker);
    // a server keeps an outdated password when it gets the secrets
    const current = (await spreadPasswords(prefix, { docker, report }))?.secrets ?? secrets;
    for (const { container } of unconfigured) {
      await report.step(`${container} gets the secrets again`, async () =>
        sendSecrets(container, { docker, secrets: current, nodes }),
      );
    }
  });
}

/** A deploy sends them only when the declaration changes. */
export async function resendSettings({ cluster: { nodes, reloadable }, docker, report }: Run): Promise<void> {
  await Promise.all(nodes.map(async ({ container }) => offerSettings(container, { docker, reloadable, report })));
}

/** Failover is still paused if a deploy was killed during the primary's in-place restart and then reverted. */
export async function resumeFailover({ withLive }: Run): Promise<void> {
  await withLive(async (live) => {
    const view = await openWatch(live, live.clock)();
    if (view !== undefined) await endPause(live, view);
  });
}
