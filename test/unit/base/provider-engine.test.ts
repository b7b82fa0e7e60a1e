import { describe, expect, it } from 'vitest';
import { providerVariables } from '../../../base/provider-engine.mjs';

const [own, other] = ['unix:///own.sock', 'unix:///other.sock'];

describe('the docker command of a hook', () => {
  it.each([
    ['the default socket, whatever the current context', {}, {}, 'unix:///var/run/docker.sock', ''],
    ['DOCKER_HOST if the provider has no host', {}, { DOCKER_HOST: other }, other, ''],
    ['the host of the provider before DOCKER_HOST', { host: own }, { DOCKER_HOST: other }, own, ''],
    ['DOCKER_CONTEXT before any host', { host: own }, { DOCKER_HOST: other, DOCKER_CONTEXT: 'lima' }, '', 'lima'],
    ['the context of the provider before all', { context: 'own' }, { DOCKER_CONTEXT: 'lima' }, '', 'own'],
  ])('takes %s, as the provider does', (_, declared, env, DOCKER_HOST, DOCKER_CONTEXT) => {
    expect(providerVariables(JSON.stringify(declared), env)).toMatchObject({ DOCKER_HOST, DOCKER_CONTEXT });
  });

  it('uses TLS exactly when the provider has certificates', () => {
    const secure = { DOCKER_CERT_PATH: 'certs', DOCKER_TLS_VERIFY: '1' };
    expect(providerVariables('{"certPath": "certs"}', {})).toMatchObject(secure);
    expect(providerVariables('{}', { DOCKER_CERT_PATH: 'certs' })).toMatchObject(secure);
    expect(providerVariables('{}', { DOCKER_TLS_VERIFY: '1' })).toMatchObject({ DOCKER_TLS_VERIFY: '' });
  });

  it('is left alone if synthesis could not tell the engine of the provider', () => {
    expect(providerVariables('{"unknownIn": "cdktf.out/stacks/shop"}', {})).toEqual({});
  });

  it('is left alone in the standalone stack', () => {
    expect(providerVariables(undefined, { DOCKER_HOST: other })).toEqual({});
  });
});
