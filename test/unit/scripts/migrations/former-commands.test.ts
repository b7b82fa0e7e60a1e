import { expect, it } from 'vitest';
import { ofNode, runIn } from '../../../../scripts/access/image/client.js';
import { outcomeOf } from '../../../../scripts/lib/shell.js';
import { underEitherName } from '../../../../scripts/migrations/former-commands.js';

it.each([
  ['accepts it', '', ['reinit']],
  ['refuses it', 'pgraft-node: this server is the primary', ['reinit']],
  ['does not know it', "pgraft-node: unknown command 'reinit'; use run, state", ['reinit', 'copy-anew']],
])('asks an image that %s for a reinit', async (_, stderr, expected) => {
  const sent: string[] = [];
  const exec = async (_container: string, [, command = '']: readonly string[]) => {
    sent.push(command);
    const exitCode = stderr === '' ? 0 : 1;
    return Promise.resolve(outcomeOf({ exitCode, signal: null, stdout: '', stderr, duration: 0 }, 'it', 1_000));
  };
  await underEitherName(ofNode('reinit'), async (command) => runIn({ exec }, 'server', command, { deadline: 1_000 }));
  expect(sent).toEqual(expected);
});
