/** The steps that bring the servers to what is declared. They also undo damage and edits by hand, which Terraform cannot see. */
import { containersOf } from '../../access/docker.js';
import { askState, stateIn, type NodeAnswer } from '../../access/node-state.js';
import { openWatch, readCluster } from '../../access/read.js';
import { secretsIn } from '../../access/recover-secrets.js';
import { copyTls } from '../../access/server-tls.js';
import { hasTimedPause, primaryOf } from '../../access/view.js';
import { systemClock } from '../../lib/clock.js';
import { isRefusal } from '../../lib/errors.js';
import { copyPauseRecord, mayHaveUntimedPause } from '../../migrations/untimed-pause.js';
import { readSecrets, secretsPath } from '../../state/secrets.js';
import { readTls } from '../../state/tls-state.js';
import { updateExtensions } from '../extensions/update-extensions.js';
import { endPause } from '../leader/pause.js';
import { isPreferenceDue, preferPrimary } from '../leader/prefer.js';
import { shareImages } from '../machines/compare-images.js';
import { removeOldImages } from '../machines/old-images.js';
import { enforceSettings } from '../members/enforce-settings.js';
import { applyProtection, isProtectionApplied } from '../protection/protect.js';
import { lackingSettings, offerSettings, sendSecrets } from '../shared/node-commands.js';
import { sendToCompanions } from '../shared/send-tls.js';
import { arePasswordsSpread, spreadPasswords } from '../shared/spread-passwords.js';
import type { Run, Work } from '../shared/step.js';
import { isSiteDue, reconcileSite } from '../sites/reconcile-site.js';
import { applyTls, settledTls } from '../tls/apply.js';
import { rebuildForArchitecture } from '../upgrade/architecture.js';
import { isUpgradeDue, upgradePostgres } from '../upgrade/upgrade.js';

export const secrets: Work = {
  reads: ['state'],
  isDue: ({ cluster, seen }) => cluster.nodes.some(({ container }) => isConfigured(stateIn(seen, container)) !== true),
  async apply({ cluster: { prefix, nodes }, docker, report, withLive }) {
    const answers = await Promise.all(nodes.map(async ({ container }) => askState(docker, container, 5_000)));
    const unconfigured = nodes.filter((_, index) => isConfigured(answers[index]) === false);
    if (unconfigured.length === 0) return [];
    await withLive(async ({ secrets: known }) => {
      if (known?.formed !== true) return;
      await copyTls(prefix, docker);
      // a server keeps an outdated password when it gets the secrets
      const current = (await spreadPasswords(prefix, { docker, report }))?.secrets ?? known;
      for (const { container } of unconfigured) {
        await report.step(`${container} gets the secrets again`, async () =>
          sendSecrets(container, { docker, secrets: current, nodes }),
        );
      }
    });
    return 'all';
  },
};

/** Undefined if the server has not answered. */
function isConfigured(answer: NodeAnswer | undefined): boolean | undefined {
  return answer?.asked === true ? answer.state.configured === 'yes' : undefined;
}

/** A deploy sends them only when the declaration changes. */
export const settings: Work = {
  reads: ['settings', 'settingsCheck'],
  isDue: ({ cluster, seen }) => lackingSettings(cluster, seen).length > 0,
  async apply({ cluster, seen, docker, report }) {
    const tools = { docker, reloadable: cluster.reloadable, report };
    await Promise.all(lackingSettings(cluster, seen).map(async (container) => offerSettings(container, tools)));
    // the former settings may have blocked logins
    return 'all';
  },
};

export const site: Work = {
  reads: ['view'],
  isDue: isSiteDue,
  async apply(run) {
    await reconcileSite(run);
    return 'all';
  },
};

/** Also renews a certificate that expires soon. Only a deploy turns TLS off. No observation shows what the companions have. */
export const tls: Work = {
  reads: ['tls', 'certificates'],
  isDue(run) {
    const { cluster, hook, seen } = run;
    if (cluster.tls === undefined) return hook !== undefined && (readTls(cluster.prefix)?.links ?? 'off') !== 'off';
    return tlsOfServers(run) === undefined || containersOf(seen.objects).length > seen.objects.containers.length;
  },
  async apply(run) {
    const { cluster, storedBy, seen, docker, report, withLive } = run;
    const settled = tlsOfServers(run);
    if (settled !== undefined) {
      await sendToCompanions(seen.objects, settled, { docker, clock: systemClock });
      return [];
    }
    const keepsUsersCertificate = storedBy !== undefined;
    await withLive(async (live) =>
      applyTls(cluster, { ...live, report, look: openWatch(live, live.clock), keepsUsersCertificate }),
    );
    return 'all';
  },
};

function tlsOfServers({ cluster, storedBy, seen }: Run) {
  return seen.certificates && settledTls(cluster, seen, seen.certificates, storedBy !== undefined);
}

/** Failover is still paused if a deploy was killed during the primary's in-place restart. */
export const pause: Work = {
  reads: ['view'],
  isDue({ seen }) {
    const primary = seen.view && primaryOf(seen.view);
    return primary === undefined || hasTimedPause(primary) || mayHaveUntimedPause(seen);
  },
  async apply({ withLive }) {
    await withLive(async (live) => {
      // an old record would end the user's next pause
      await copyPauseRecord(live);
      const view = await readCluster(live, { askEntryPoint: false });
      if (view !== undefined) await endPause(live, view);
    });
    return ['view', 'records'];
  },
};

/** One index must not keep a restored cluster from its poolers and roles. So only the last hook fails, or else the verdict. */
export const architecture: Work = {
  reads: ['view', 'architecture'],
  isDue: ({ seen }) => seen.architecture !== 'same',
  async apply({ hook, report, withLive }) {
    await withLive(async (live) => rebuildForArchitecture(live, report)).catch((error: unknown) => {
      if (hook === 'version' || !isRefusal(error)) throw error;
      report.note(`warning: ${error.message}`);
    });
    // it may have taken hours
    return 'all';
  },
};

export const upgrade: Work = {
  reads: ['dataVersion'],
  isDue: isUpgradeDue,
  async apply(run) {
    await upgradePostgres(run);
    return 'all';
  },
};

/** Protect may have run in a deploy that failed before it stored its declaration, so the stored one releases nothing. */
export const protection: Work = {
  reads: ['protection', 'holders'],
  isDue: ({ cluster, storedBy, seen }) =>
    (storedBy === undefined || cluster.protectData) &&
    (seen.holders === undefined || !isProtectionApplied(cluster, seen, seen.holders)),
  async apply(run) {
    await applyProtection(run.cluster, run);
    return ['protection', 'holders'];
  },
};

export const passwords: Work = {
  isDue({ seen }) {
    const chosen = secretsIn(seen);
    if (chosen === undefined || !arePasswordsSpread(chosen)) return true;
    return JSON.stringify(chosen.secrets) !== JSON.stringify(readSecrets(secretsPath(seen.prefix)));
  },
  async apply({ cluster, docker, report }) {
    await spreadPasswords(cluster.prefix, { docker, report });
    return ['secrets', 'records'];
  },
};

/** What a server runs with is known only after a reload, which is no part of an observation. */
export const restarts: Work = {
  isDue: () => true,
  async apply(run) {
    const { cluster, report, withLive } = run;
    if (!(await withLive(async (live) => enforceSettings(cluster, { live, report })))) return [];
    run.healthy = undefined;
    return 'all';
  },
};

/** It takes a session in each database, which may take minutes, and so is no part of an observation. */
export const extensions: Work = {
  isDue: () => true,
  async apply(run) {
    if (await run.withLive(async (live) => updateExtensions(live, run.report, run.seen.objects)))
      run.healthy = undefined;
    return [];
  },
};

/** Its modules are loaded only for a standby cluster. */
export const takeover: Work = {
  isDue: (run) => run.site?.following !== undefined,
  async apply(run) {
    const following = run.site?.following;
    if (following !== undefined) await (await import('../sites/check-takeover.js')).measureTakeover(run, following);
    return [];
  },
};

export const preference: Work = {
  reads: ['view'],
  isDue: isPreferenceDue,
  async apply(run) {
    await preferPrimary(run);
    return ['view'];
  },
};

/** Only the program that has deployed the cluster knows its companions' images. */
export const images: Work = {
  isDue: ({ cluster, storedBy }) => cluster.machines !== undefined && storedBy === undefined,
  async apply({ cluster, docker, report }) {
    await removeOldImages(cluster, docker, report);
    return [];
  },
};

export const registry: Work = {
  isDue: ({ cluster }) => cluster.server.repository !== undefined,
  async apply({ cluster, docker, report }) {
    await shareImages(cluster, docker, report);
    return [];
  },
};
