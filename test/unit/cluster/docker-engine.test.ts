import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  chosenEngine,
  engineSocket,
  engineVariables,
  ignoredContext,
  unreachable,
} from '../../../cluster/docker-engine.js';

const colima = 'unix:///home/me/.colima/default/docker.sock';

describe('the Docker engine', () => {
  let home: string;
  const context = (name: string, host: string) => {
    const directory = join(home, '.docker', 'contexts', 'meta', createHash('sha256').update(name).digest('hex'));
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, 'meta.json'), JSON.stringify({ Name: name, Endpoints: { docker: { Host: host } } }));
  };
  beforeEach(() => {
    home = mkdtempSync(join(tmpdir(), 'pgraft-home-'));
    context('colima', colima);
    context('far', 'ssh://me@elsewhere');
  });
  afterEach(() => {
    rmSync(home, { recursive: true });
  });

  it('has a socket only if docker certainly speaks plain HTTP to that', () => {
    const socketWith = (variables: NodeJS.ProcessEnv) => engineSocket({ HOME: home, ...variables });
    expect(socketWith({})).toBe('/var/run/docker.sock');
    expect(socketWith({ DOCKER_HOST: 'unix:///own.sock', DOCKER_CONTEXT: '' })).toBe('/own.sock');
    writeFileSync(join(home, '.docker', 'config.json'), '{"currentContext": "colima"}');
    expect(socketWith({})).toBe('/home/me/.colima/default/docker.sock');
    for (const variables of [
      { DOCKER_CONTEXT: 'far' },
      { DOCKER_CONTEXT: 'missing' },
      { DOCKER_HOST: 'tcp://127.0.0.1:2376' },
      { DOCKER_HOST: 'unix:///own.sock', DOCKER_CONTEXT: 'colima' },
      { DOCKER_TLS_VERIFY: '1' },
      { DOCKER_API_VERSION: '1.41' },
    ])
      expect(socketWith(variables), JSON.stringify(variables)).toBeUndefined();
  });

  it('is that of the context in use', () => {
    writeFileSync(join(home, '.docker', 'config.json'), '{"currentContext": "colima"}');
    expect(chosenEngine({ HOME: home })).toEqual({ host: colima, source: 'the docker context colima' });
    expect(chosenEngine({ HOME: home, DOCKER_CONTEXT: 'far' })?.host).toBe('ssh://me@elsewhere');
    expect(chosenEngine({ HOME: home, DOCKER_CONTEXT: 'default' })).toBeUndefined();
  });

  it('is that of DOCKER_HOST before all others', () => {
    const env = { HOME: home, DOCKER_CONTEXT: 'colima', DOCKER_HOST: 'unix:///run/other.sock' };
    expect(chosenEngine(env)).toEqual({ host: 'unix:///run/other.sock', source: 'DOCKER_HOST' });
  });

  it('is passed to Terraform by address, since the provider resolves contexts itself', () => {
    expect(engineVariables({ HOME: home, DOCKER_CONTEXT: 'colima' })).toEqual({
      DOCKER_HOST: colima,
      DOCKER_CONTEXT: '',
    });
    writeFileSync(join(home, '.docker', 'config.json'), '{"currentContext": "far"}');
    const usual = { DOCKER_HOST: 'unix:///var/run/docker.sock', DOCKER_CONTEXT: '' };
    expect(engineVariables({ HOME: home, DOCKER_CONTEXT: 'default' })).toEqual(usual);
    expect(engineVariables({ HOME: home, DOCKER_HOST: 'unix:///run/other.sock' })).toEqual({});
  });

  it('is advised in place of the default socket, if the context in use has another one on this machine', () => {
    const advised = (current: string, host = 'unix:///var/run/docker.sock') => {
      writeFileSync(join(home, '.docker', 'config.json'), JSON.stringify({ currentContext: current }));
      return ignoredContext({ HOME: home, DOCKER_HOST: host, DOCKER_CONTEXT: '' })?.variables;
    };
    context('same', 'unix:///var/run/docker.sock');
    expect(advised('colima')).toEqual({ DOCKER_HOST: colima });
    expect(advised('colima', 'unix:///run/other.sock')).toBeUndefined();
    for (const current of ['default', 'same', 'far']) expect(advised(current), current).toBeUndefined();
  });

  it('is the default socket when the configuration is missing or unreadable', () => {
    expect(chosenEngine({ HOME: home })).toBeUndefined();
    writeFileSync(join(home, '.docker', 'config.json'), '{');
    expect(chosenEngine({ HOME: home })).toBeUndefined();
  });

  it.each(['ssh://me@elsewhere', 'tcp://docker:2375', 'tcp://192.0.2.1:2376'])(
    'is refused on another machine: %s',
    (host) => {
      expect(unreachable({ host, source: 'DOCKER_HOST' })).toContain(
        `the Docker engine ${host} (DOCKER_HOST) is on another machine`,
      );
    },
  );

  it.each([
    colima,
    'tcp://127.0.0.1:2375',
    'tcp://localhost:2375',
    'tcp://[::1]:2375',
    'npipe:////./pipe/docker_engine',
  ])('may be any of this machine: %s', (host) => {
    expect(unreachable({ host, source: 'DOCKER_HOST' })).toBeUndefined();
  });
});
