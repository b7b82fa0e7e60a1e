/** Everything that brings a formed cluster to what is declared, in order. The same steps create and repair. */
import type { Step } from '../shared/step.js';
import { backups, beginEmpty, firstBackup, records, storedPasswords } from './backup-steps.js';
import { access, authority, catalog, certificates, credentials } from './client-steps.js';
import { firewall } from './firewall-step.js';
import { companions, servers } from './health.js';
import { declaration, firstCall, heartbeat, version } from './record-steps.js';
import {
  architecture,
  extensions,
  images,
  passwords,
  pause,
  preference,
  protection,
  registry,
  restarts,
  secrets,
  settings,
  site,
  takeover,
  tls,
  upgrade,
} from './server-steps.js';

/**
 * For a step that needs a primary. It runs in every mode in which a deploy or `start` may be what brings one, and also
 * without a majority, which `secrets` may be needed for.
 */
const withPrimary: Step['modes'] = {
  absent: 'run',
  forming: 'run',
  restoring: 'run',
  serving: 'run',
  following: 'skip',
  promoting: 'skip',
  demoted: 'skip',
  upgrading: 'run',
  unknown: 'run',
};

/** For a step that writes no SQL. During a promotion, siteRefusal() ends the pass before any step. */
const anySite: Step['modes'] = { ...withPrimary, following: 'run', demoted: 'run' };

/** For a step that only reads SQL, which a demoted cluster does not answer. */
const withReader: Step['modes'] = { ...withPrimary, following: 'run' };

export const steps: readonly Step[] = [
  // no hook runs when a volume is emptied or damaged while its container stays
  { name: 'secrets', hooks: [], beforeDeploy: true, modes: withPrimary, ...secrets },
  { name: 'settings', hooks: [], modes: withPrimary, ...settings },
  // Join has it too, because a deploy may fail before Version
  { name: 'version', hooks: ['join', 'version'], modes: anySite, ...version },
  // before a hook applies any of it, so that no repair takes back what a failed deploy has done
  { name: 'declaration', hooks: ['join', 'catalog', 'version'], modes: anySite, ...declaration },
  // before the waits, because wrong rules may keep the servers apart. Version follows the removal of old containers
  { name: 'firewall', hooks: ['version'], beforeDeploy: true, modes: anySite, ...firewall },
  { name: 'site', hooks: ['join', 'version'], modes: anySite, ...site },
  // both spread all records, which a new volume lacks
  { name: 'records', hooks: ['version'], modes: anySite, ...records },
  // Version ends any deploy that changes something, and only the hook that sends a URL knows that it is new
  { name: 'heartbeat', hooks: ['version'], modes: anySite, ...heartbeat },
  { name: 'backups', hooks: ['join'], beforeDeploy: true, modes: withPrimary, ...backups },
  // Version has it too, for a value that a release has left in the code
  { name: 'begin empty', hooks: ['join', 'version'], modes: withPrimary, ...beginEmpty },
  // before the waits, which fail if a server cannot recover
  { name: 'pause', hooks: [], beforeDeploy: true, modes: withPrimary, ...pause },
  { name: 'tls', hooks: ['join'], modes: withPrimary, ...tls },
  // `site` and `tls` may have changed the CA. A deploy has its own hooks for the credentials volumes
  { name: 'authority', hooks: [], modes: withReader, ...authority },
  // in a deploy, Check and the bootstrap have waited
  { name: 'servers', hooks: [], modes: withPrimary, ...servers },
  // only a primary can end it, and there may have been none before
  { name: 'pause again', hooks: ['join'], modes: withPrimary, ...pause },
  // before a role is made. Version has it too, because no other hook runs when the last rule is deleted
  { name: 'access', hooks: ['join', 'catalog', 'version'], modes: anySite, ...access },
  // after the backups, because it may take hours
  { name: 'architecture', hooks: ['join', 'version'], beforeDeploy: true, modes: withPrimary, ...architecture },
  // before the verdict, which it is a part of
  { name: 'upgrade', hooks: ['join'], modes: withPrimary, ...upgrade },
  { name: 'protection', hooks: ['protect'], modes: anySite, ...protection },
  { name: 'companions', hooks: ['pooler', 'exporter'], modes: withPrimary, ...companions },
  { name: 'passwords', hooks: ['join'], modes: withPrimary, ...passwords },
  { name: 'stored passwords', hooks: ['join'], modes: withPrimary, ...storedPasswords },
  { name: 'restarts', hooks: ['join'], modes: withPrimary, ...restarts },
  // a roll alone does not run Join
  { name: 'extensions', hooks: ['join', 'version'], modes: withPrimary, ...extensions },
  // Version has it too, because no other hook runs when the last role is removed
  { name: 'catalog', hooks: ['catalog', 'version'], modes: withPrimary, ...catalog },
  // Join has it too, because restored data may have other certificates than the rules that came with it
  { name: 'certificates', hooks: ['join', 'catalog'], modes: withReader, ...certificates },
  { name: 'credentials', hooks: [], modes: withReader, ...credentials },
  // after all that it measures
  { name: 'takeover', hooks: ['version'], modes: withReader, ...takeover },
  { name: 'images', hooks: ['version'], modes: anySite, ...images },
  { name: 'first backup', hooks: ['version'], modes: withPrimary, ...firstBackup },
  { name: 'preference', hooks: ['version'], modes: withPrimary, ...preference },
  // after the first backup and a move of the primary, which hold the calls back
  { name: 'first call', hooks: ['version'], modes: anySite, ...firstCall },
  // last, so that nothing waits for a registry that does not answer
  { name: 'registry', hooks: ['version'], modes: anySite, ...registry },
];
