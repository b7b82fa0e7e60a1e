/**
 * Terraform runs `node scripts/hooks/run.mjs <hook> <process id of Terraform>`.
 *
 * This is plain JavaScript so that it starts fast: a teardown of nine servers starts eighteen Leave and Roll hooks in
 * parallel, and none has work to do. A hook's code is loaded only when it has work.
 */
import { hookEngineVariable, providerVariables, stackOfUnknownEngine } from '../../base/provider-engine.mjs';
import { callerVariable, isTearingDown, runsUnder, terraformOfRun } from '../lib/processes.mjs';

const [hook = '', caller] = process.argv.slice(2);
// `idleInTeardown` of cluster/hooks.ts
const ofRunningCluster = ['leave', 'roll', 'pooler-roll', 'pooler-check', 'refuse-newer'];
// These refuse a newer cluster by themselves, most through checkAndPrepareDeploy(). Archive and Sweep have no work in a deploy.
const checkingVersion = [
  'guard',
  'admit',
  'trial',
  'leave',
  'roll',
  'join',
  'version',
  'refuse-newer',
  'veto',
  'archive',
  'sweep',
];
process.env[callerVariable] = caller ?? '';
// do this before anything slow: later the hook could no longer detect that its Terraform has ended
const terraform = terraformOfRun();

if (caller !== undefined && !runsUnder(Number(caller))) {
  // An interrupted Terraform kills the intermediate shell but not this process. An orphaned Leave or Roll would mistake
  // a destroy for a change to a running cluster.
  console.error('error: the Terraform that has called this has ended: nothing was begun');
  process.exitCode = 1;
} else if (ofRunningCluster.includes(hook) && isTearingDown(terraform)) {
  console.log('nothing to do: the cluster is torn down');
} else {
  Object.assign(process.env, providerVariables(process.env[hookEngineVariable]));
  const { launch } = await import('../lib/launch.mjs');
  // Sweep follows Teardown, which has checked, and a remote state may still list what the destroy has removed since
  if (stackOfUnknownEngine(process.env[hookEngineVariable]) !== undefined && hook !== 'sweep')
    await launch('cli', 'hook-engine');
  // in a teardown Veto has checked, and the volumes are being removed
  if (!process.exitCode && !checkingVersion.includes(hook) && !isTearingDown(terraform))
    await launch('cli', 'hook-refuse-newer');
  if (!process.exitCode) await launch('cli', `hook-${hook}`);
}
