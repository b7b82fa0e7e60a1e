/**
 * Probes whether the Docker provider can be downloaded. It runs Terraform itself, which knows the registry's address
 * and the user's mirrors and proxies.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { attempt } from '../base/subprocess.mjs';
import { withoutForeign } from '../base/terraform-run.mjs';
import { registrySource, registryVersion } from '../base/docker-provider.mjs';

const seconds = 120;
// Probe for this exact version, which a mirror may lack.
const docker = { source: registrySource, version: registryVersion };
const requirement = { terraform: { required_providers: { docker } } };

/** No retries and a short timeout, because an unreachable registry is a normal result. */
const impatient = { TF_REGISTRY_DISCOVERY_RETRY: '0', TF_REGISTRY_CLIENT_TIMEOUT: '5', CHECKPOINT_DISABLE: '1' };

/**
 * @param {string} program terraform or tofu
 * @returns {Promise<{ reachable: true } | { reachable: false, why: string }>}
 */
export async function registryReachable(program) {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-registry-'));
  try {
    writeFileSync(join(directory, 'main.tf.json'), JSON.stringify(requirement));
    const init = ['init', '-backend=false', '-input=false', '-no-color'];
    const { code, timedOut, stdout, stderr } = await attempt(program, init, {
      seconds,
      cwd: directory,
      env: { ...withoutForeign(), ...impatient },
    });
    if (code === 0) return { reachable: true };
    return { reachable: false, why: timedOut ? `no answer within ${seconds} s` : causeIn(stdout + stderr) };
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/**
 * The cause of a failed `terraform init`: the end of its connection error, or else the error's title.
 *
 * @param {string} output
 */
export function causeIn(output) {
  const text = output.replace(/[│╷╵]/g, '').replace(/\s+/g, ' ');
  const connection = /could not connect to (.+?)(?= To see which|$)/.exec(text)?.[1]?.trim();
  if (connection !== undefined) return connection.slice(connection.lastIndexOf(': ') + 2);
  return /Error: (.+?)(?= Could not| ?$)/.exec(text)?.[1] ?? 'terraform init failed';
}
