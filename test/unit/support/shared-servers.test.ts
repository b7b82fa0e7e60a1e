import { describe, expect, it } from 'vitest';
import { ours, runVitest } from './child-vitest.js';

/** Three cases, of which the first breaks the servers and fails. @returns what happened to the servers, in order */
async function events({ rest = '', heal = 'undefined' }): Promise<string[]> {
  const tests = `import { appendFileSync } from 'node:fs';
    import { shareServers } from ${ours('support/shared-servers.ts')};
    const note = (event) => appendFileSync('events', event + '\\n');
    let servers, formed = 0;
    shareServers(async ({ own, atEnd }) => {
      const id = ++formed;
      note('form ' + id);
      servers = own({ id, state: 'whole', logs: () => note('logs ' + id), remove: () => note('remove ' + id) });
      atEnd(() => note('end load ' + id));
      ${rest}
    }, ${heal});
    test('breaks them', () => { servers.state = 'broken'; throw new Error('fails'); });
    test.each([1, 2])('needs them', () => note(servers.id + ' is ' + servers.state));`;
  const config = 'export default { test: { globals: true } };';
  const { read } = await runVitest({ 'vitest.config.mjs': config, 'one.test.mjs': tests });
  return read('events').trimEnd().split('\n');
}

describe('servers that cases share', () => {
  it('are formed again after a failed case only, once their logs are read, also if a clean-up fails', async () => {
    expect(await events({ rest: "atEnd(() => { throw new Error('is gone'); });" })).toEqual([
      ...['form 1', 'logs 1', 'end load 1', 'remove 1'],
      ...['form 2', '2 is whole', '2 is whole', 'end load 2', 'remove 2'],
    ]);
  });

  it('are healed instead where cases build on each other', async () => {
    expect(await events({ heal: "async () => { note('heal'); servers.state = 'healed'; }" })).toEqual([
      ...['form 1', 'logs 1', 'heal', '1 is healed', '1 is healed', 'end load 1', 'remove 1'],
    ]);
  });

  it('are removed if forming fails halfway', async () => {
    expect(await events({ rest: "throw new Error('no primary');" })).toEqual(['form 1', 'end load 1', 'remove 1']);
  });
});
