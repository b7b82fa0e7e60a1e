/** A remote state with a lock, for a user's app: Terraform's HTTP backend on the loopback. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import type { Command } from '../hosts/rig/namespaces.js';
import { eventually } from './eventually.js';
import type { OwnApp } from './own-app.js';

export interface StateBackend {
  /** Declares the backend in the app's main file. */
  readonly code: string;
  readonly port: number;
  /** As `code`, for a state of that name. */
  codeOf(name: string): string;
  /** Deletes the state of that name, for a backend in this network. */
  lose(name: string): Promise<void>;
  stop(): void;
}

/** The variables of the login that can only read the state. */
export const reviewerLogin = { TF_HTTP_USERNAME: 'review', TF_HTTP_PASSWORD: 'reads' };
export const deployerLogin = { TF_HTTP_USERNAME: 'deploy', TF_HTTP_PASSWORD: 'writes' };

/** Also gives the app's commands the login that writes. @param enter puts a command into the network of those commands */
export async function startBackend(app: OwnApp, enter = (command: Command) => command): Promise<StateBackend> {
  const port = await app.takePorts();
  const logins = [reviewerLogin, deployerLogin].map((login) => Object.values(login).join(':'));
  const [program, ...args] = enter(['node', '--import', 'tsx', 'test/hosts/state-server.ts']);
  const server = spawn(program, [...args, '127.0.0.1', `${port}`, ...logins], {
    cwd: join(import.meta.dirname, '..', '..'),
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const stop = () => void server.kill();
  try {
    await eventually('the backend to listen', () => server.stdout.readableLength, Boolean, 60_000);
  } catch (error) {
    stop();
    throw error;
  }
  Object.assign(app.env, deployerLogin);
  const codeOf = (name: string) => {
    const address = `http://127.0.0.1:${port}/${name}`;
    const lock = `${address}/lock`;
    const config = { address, lockAddress: lock, lockMethod: 'POST', unlockAddress: lock, unlockMethod: 'DELETE' };
    return `new cdktf.HttpBackend(stack, ${JSON.stringify(config)});`;
  };
  const lose = async (name: string) => {
    await requestState('DELETE', `http://127.0.0.1:${port}/${name}`);
  };
  return { code: codeOf('shop'), port, codeOf, lose, stop };
}

/** With the login that writes. @returns undefined if there is no such state or lock */
export async function requestState(
  method: 'GET' | 'POST' | 'DELETE',
  url: string,
  body?: string,
): Promise<string | undefined> {
  const headers = { authorization: `Basic ${btoa(Object.values(deployerLogin).join(':'))}`, connection: 'close' };
  const response = await fetch(url, { method, headers, body: body ?? null });
  const text = await response.text();
  if (response.ok) return text;
  if (response.status === 404) return undefined;
  throw new Error(`the backend answered ${response.status} to ${method} ${url}`);
}
