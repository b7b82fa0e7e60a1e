/** Three servers, a pooler and an exporter that keep the TLS that they are sent, and fail if they could not work together. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, vi } from 'vitest';
import { hookCluster } from '../../../../../cluster/container-definition.js';
import type { HookCluster } from '../../../../../cluster/hook-input.js';
import { checkSettings } from '../../../../../cluster/settings/checks.js';
import type { Docker } from '../../../../../scripts/access/docker.js';
import type { DockerOutcome } from '../../../../../scripts/access/docker-errors.js';
import { generateSecrets, secretsPath, writeSecrets } from '../../../../../scripts/state/secrets.js';
import { readServerLines, stageOf, type TlsState } from '../../../../../scripts/state/tls-state.js';
import { applyTls, prepareTls } from '../../../../../scripts/operations/tls/apply.js';
import { copyTls } from '../../../../../scripts/access/server-tls.js';
import type { ClusterView } from '../../../../../scripts/access/view.js';
import { container, failed, fakeClock, fakeDocker, healthyView, ok, silentReport } from '../../fakes.js';

/** A new PGRAFT_HOME for the rest of this test, as another machine has. */
export function newHome(): string {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-tls-'));
  vi.stubEnv('PGRAFT_HOME', directory);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  return directory;
}

export function declared(settings: Readonly<Record<string, unknown>>): HookCluster {
  return hookCluster(checkSettings({ pooler: true, exporter: true, ...settings }, 'test'), 'image');
}

export function markFormed(): void {
  writeSecrets(secretsPath('pgraft'), { ...generateSecrets(), formed: true });
}

export class World {
  readonly servers = [1, 2, 3].map((id) => container(id, { image: 'image' }));
  /** The last input of `tls`, by container. */
  readonly sent = new Map<string, string>();
  /** Commands `tls` until one is lost. */
  budget = Infinity;
  /** Replaces the answer of a container. */
  override: (name: string, command: readonly string[]) => DockerOutcome | undefined = () => undefined;
  /** By their lines. Every command checks all servers, and parsing certificates is slow. */
  readonly #parsed = new Map<string, TlsState | undefined>();
  readonly docker: Docker;
  readonly tools;

  /** @param isFormed it has clients, and its servers depend on each other */
  constructor(private isFormed = true) {
    if (isFormed) markFormed();
    const running = { status: 'running', postgres: undefined, connections: 20 };
    const companions = {
      poolers: [{ ...running, container: 'pgraft-rw', leads: 'primary' }],
      exporter: { container: 'pgraft-exporter', status: 'running', host: undefined, port: undefined },
    } as const;
    this.docker = fakeDocker(this.servers, (...call) => this.#answer(...call), companions);
    const look = (): Promise<ClusterView | undefined> => Promise.resolve(healthyView(3));
    this.tools = { docker: this.docker, clock: fakeClock(), report: silentReport(), look };
  }

  /** What the hooks do, in their order. */
  async deploy(settings: Readonly<Record<string, unknown>>): Promise<void> {
    const cluster = declared(settings);
    await copyTls('pgraft', this.docker);
    await prepareTls(cluster, undefined, this.tools);
    markFormed();
    this.isFormed = true;
    await applyTls(cluster, this.tools);
  }

  states(): (TlsState | undefined)[] {
    return this.servers.map(({ container: name }) => {
      const lines = this.sent.get(name) ?? '';
      if (!this.#parsed.has(lines)) this.#parsed.set(lines, readServerLines(lines));
      return this.#parsed.get(lines);
    });
  }

  /** The state of all servers, which must be the same. */
  state(): TlsState | undefined {
    const [first, ...others] = this.states();
    expect(others).toEqual([first, first]);
    return first;
  }

  trustOf(companion: string): string | undefined {
    const text = /^authority=(.*)$/m.exec(this.sent.get(companion) ?? '')?.[1];
    return text && Buffer.from(text, 'base64').toString();
  }

  #answer(name: string, command: readonly string[], input: string): DockerOutcome {
    const given = this.override(name, command);
    if (given !== undefined) return given;
    if (command[1] === 'secret') return ok(this.sent.get(name) ?? '');
    expect(command[1]).toBe('tls');
    this.budget -= 1;
    if (this.budget < 0) return failed('No space left on device');
    this.sent.set(name, input);
    if (this.isFormed) this.#expectWorking();
    return ok();
  }

  #expectWorking(): void {
    const states = this.states();
    const reached = states.map((state) => (state === undefined ? 0 : stageOf(state)));
    expect(Math.max(...reached) - Math.min(...reached), `stages ${reached.join()}`).toBeLessThanOrEqual(1);
    for (const companion of ['pgraft-rw', 'pgraft-exporter']) {
      const trust = this.trustOf(companion);
      // a new cluster's companions are configured after it has formed
      if (!this.sent.has(companion)) continue;
      for (const state of states) {
        if (trust === undefined) expect(state?.clients, `a server refuses ${companion}`).not.toBe('require');
        else expect(trust, `${companion} rejects a server`).toContain(state?.authority ?? 'a server without TLS');
      }
    }
  }
}
