import { describe, expect, it } from 'vitest';
import { problemsOf } from '../../../../scripts/status/health.js';
import { readPreloadProblems } from '../../../../scripts/status/preloads.js';
import { readAll } from '../../../../scripts/status/unchecked.js';
import { failed, fakeDocker, healthyView, ok, unanswered } from '../fakes.js';

const pooler = { container: 'pgraft-rw', leads: 'primary', port: 6432, problem: undefined } as const;
const view = { ...healthyView(3), poolers: [{ ...pooler, to: ['pgraft-primary'] }] };

async function statusWith(value: string | Error, login = ok()) {
  const logins: string[] = [];
  const docker = fakeDocker([], (_, command) => {
    logins.push(command.join(' '));
    return login;
  });
  const query = () =>
    value instanceof Error ? Promise.reject(value) : Promise.resolve([{ name: 'local_preload_libraries', value }]);
  const sql = { query, close: () => undefined };
  const details = await readAll(true, {
    preloadProblems: async (...asking) => readPreloadProblems({ docker, sql }, view, ...asking),
  });
  return { problems: problemsOf({ ...view, ...details }), logins };
}

describe('the libraries that all sessions load', () => {
  it('cost no login when there are none', async () => {
    expect(await statusWith('')).toEqual({ problems: [], logins: [] });
  });

  it('are no problem if a login with them works', async () => {
    const login: unknown = expect.stringContaining('-c local_preload_libraries=a,\\ b psql');
    expect(await statusWith('a, b')).toEqual({ problems: [], logins: [login] });
  });

  it('make the cluster unhealthy if it fails', async () => {
    expect((await statusWith('typo', failed('no such file'))).problems).toEqual([
      expect.stringMatching(/^pgraft-primary: a login with local_preload_libraries = 'typo' fails: no such file; /),
    ]);
  });

  it('are not taken for none when the server does not tell', async () => {
    expect((await statusWith(new Error('timeout'))).problems).toEqual([
      expect.stringContaining('pgraft-primary: could not check whether clients can log in: timeout'),
    ]);
    expect((await statusWith('a', unanswered)).problems).toEqual([expect.stringContaining('could not check')]);
  });
});
