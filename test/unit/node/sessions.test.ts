import { afterAll, describe, expect, it } from 'vitest';
import { sessionSettings } from '../../../cluster/session-settings.js';
import { entryPointFiles } from './entry-point-files.js';
import { NodeShell } from './node-shell.js';

const node = new NodeShell();
afterAll(() => {
  node.dispose();
});

describe("the entry point's sessions", () => {
  it('have the same settings as those of the scripts', () => {
    node.program('postgres', 'printf "%s\\n" "$@"');
    const given = node.call('single_user_postgres').stdout.split('\n');
    const wanted = Object.entries(sessionSettings).map(([name, value]) => `${name}=${value}`);
    expect(given.filter((argument) => argument.includes('=')).sort()).toEqual(wanted.sort());
  });

  it("all get them, except those that try a client's login", () => {
    const logsIn =
      /\b(psql|pg_basebackup|pg_rewind|pg_amcheck) -|\bpostgres --single|\bpgbackrest (--\S+ |"\$\w+" )*(backup|check|stanza-\w+|"\$@") /;
    // without a stanza, pgBackRest knows no database
    const readsOnlyTheStore = /pgbackrest --config-include-path=\S+ "\$@"/;
    const without = entryPointFiles.flatMap(({ file, content }) =>
      content
        .replaceAll('\\\n', '')
        .split('\n')
        .filter((line) => !/^\s*#/.test(line) && logsIn.test(line))
        .filter((line) => !/PGOPTIONS="\$(session|superuser)_options/.test(line))
        .filter((line) => !readsOnlyTheStore.test(line))
        .map(() => file),
    );
    expect(without).toEqual(['lib/session.sh', 'postgres/try-settings.sh', 'postgres/try-tls.sh']);
  });
});
