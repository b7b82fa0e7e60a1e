/** What a browser gets at "/", and the JSON from which its page is drawn. */
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { wide } from '../../support/eventually.js';
import { ask, HealthPorts, type Answer } from './health-client.js';
import { ServerGroup } from './server-group.js';

/** As browsers send it. */
const browser = { accept: 'text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8' };
const largestPage = 30 * 1024;
const hostile = `<img src=x onerror=alert(1)></script>"'\\`;

interface Overview {
  readonly cluster: string;
  readonly server: { readonly name: string; readonly writable: boolean };
  readonly primary: number;
  readonly failover: { readonly safe: boolean; readonly reason: string };
  readonly members: readonly { readonly name: string; readonly lag: number | null }[];
  readonly events: readonly { readonly type: string; readonly detail: string }[];
}

let group: ServerGroup;
let ports: HealthPorts;

const get = (path: string, headers = {}) => ask(ports.of(1), path, 'GET', headers);
const overview = async () => JSON.parse((await get('/overview')).body) as Overview;

beforeAll(async () => {
  ports = await HealthPorts.take(1);
  group = await ServerGroup.create(['primary'], ports.publish);
  group.primary.configure();
  await group.initialize();
});
afterAll(() => {
  group.remove();
  ports.release();
});
beforeEach(() => {
  group.showLogsOnFailure();
});

/** What the content security policy must allow for this element of the page. */
function hashOf(element: 'style' | 'script', { body }: Answer): string {
  const text = new RegExp(`<${element}>([^]*?)</${element}>`).exec(body)?.[1] ?? '';
  return `'sha256-${createHash('sha256').update(text).digest('base64')}'`;
}

describe('before there is a cluster', () => {
  it('the page comes with the status that "/" has, and its JSON has no members', async () => {
    expect(await get('/', browser)).toMatchObject({
      status: 503,
      headers: { 'content-type': 'text/html; charset=utf-8' },
    });
    expect(await overview()).toMatchObject({ cluster: '', primary: 0, failover: { safe: false }, members: [] });
  });
});

describe('in a cluster', () => {
  beforeAll(async () => {
    await group.primary.value('SELECT pgraft_init()');
    await group.primary.shows({ state: 'leader', writable: true }, wide);
  });

  it('a browser gets a page of at most 30 KB that loads nothing, and runs only what is in it', async () => {
    const page = await get('/', browser);
    expect(page.status).toBe(200);
    expect(page.headers['content-type']).toBe('text/html; charset=utf-8');
    expect(page.headers['cache-control']).toBe('no-store');
    expect(Buffer.byteLength(page.body)).toBeLessThanOrEqual(largestPage);
    expect(page.body).not.toMatch(/https?:|\ssrc=|\sstyle=|\son[a-z]+=|innerHTML/);
    const policy = String(page.headers['content-security-policy']).split('; ');
    expect(policy).toEqual([
      "default-src 'none'",
      "connect-src 'self'",
      `style-src ${hashOf('style', page)}`,
      `script-src ${hashOf('script', page)}`,
      "base-uri 'none'",
      "form-action 'none'",
      "frame-ancestors 'none'",
      "require-trusted-types-for 'script'",
    ]);
  });

  it('HEAD has the same length, and OPTIONS no body', async () => {
    const { body } = await get('/', browser);
    const head = await ask(ports.of(1), '/', 'HEAD', browser);
    expect(head).toMatchObject({
      status: 200,
      body: '',
      headers: { 'content-length': String(Buffer.byteLength(body)) },
    });
    const options = await ask(ports.of(1), '/', 'OPTIONS', browser);
    expect(options).toMatchObject({ status: 200, body: '', headers: { 'content-length': '0' } });
  });

  it.each([
    ['/', {}],
    ['/', { accept: '*/*' }],
    ['/', { accept: 'application/json' }],
    ['/primary', browser],
    ['/overview', browser],
  ])('GET %s with %j stays JSON', async (path, headers) => {
    const answer = await get(path, headers);
    expect(answer.headers['content-type']).toBe('application/json');
    expect(answer.headers['content-security-policy']).toBeUndefined();
    expect(JSON.parse(answer.body)).toBeInstanceOf(Object);
  });

  it('a refusal stays one', async () => {
    expect(await get('/?lag=ten', browser)).toMatchObject({ status: 400, body: '' });
  });

  it('HTML in the name of a cluster and in an event comes as it is, in JSON', async () => {
    await group.primary.query('SELECT pgraft_set_config($1, $2)', ['cluster_name', hostile]);
    const { cluster, server, primary, failover, members, events } = await overview();
    expect({ cluster, server, primary }).toMatchObject({
      ...{ cluster: hostile, primary: 1 },
      server: { name: 'primary', writable: true },
    });
    expect(failover).toMatchObject({ safe: false, reason: 'too_few_servers' });
    expect(members).toMatchObject([{ name: 'primary' }]);
    expect(events.at(-1)).toMatchObject({ type: 'config_changed', detail: expect.stringContaining(hostile) as string });
    expect((await get('/', browser)).body).not.toContain(hostile);
  });
});
