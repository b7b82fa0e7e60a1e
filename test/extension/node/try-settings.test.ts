/** Settings are tried in a container of their own, as a deploy does it before it changes a server. */
import { spawnSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ensureImage } from '../../support/image.js';
import { docker } from '../../support/node-container.js';
import { major } from '../../support/postgres-version.js';

const image = ensureImage();
const volume = `pgtry-${process.pid}`;

interface Tried {
  readonly libraries?: string;
  /** Those that need a restart. */
  readonly start?: string;
  readonly reload?: string;
  readonly options?: readonly string[];
}

function trying({ libraries = 'pg_stat_statements', start = '', reload = '', options = [] }: Tried) {
  const variables = [
    'PGRAFT_NODE_ID=1',
    'PGRAFT_NAME=primary',
    'PGRAFT_LISTEN_ADDRESS=0.0.0.0:7001',
    'PGRAFT_ADVERTISE_ADDRESS=pgraft-primary:7001',
    `PGRAFT_PRELOAD_LIBRARIES=${libraries}`,
    `PGRAFT_POSTGRES_SETTINGS=${start}`,
  ].flatMap((variable) => ['--env', variable]);
  const args = ['run', '--rm', '--interactive', '--network', 'none', '--no-healthcheck', ...variables, ...options];
  const { status, stdout, stderr } = spawnSync('docker', [...args, image, 'try-settings'], {
    input: reload === '' ? '' : `${reload}\n`,
    encoding: 'utf8',
    timeout: 120_000,
  });
  return { status, said: stdout + stderr };
}

afterAll(() => {
  spawnSync('docker', ['volume', 'rm', '--force', volume]);
});

describe('pgraft-node try-settings takes', () => {
  it.each<[string, Tried]>([
    ['no settings', {}],
    [
      'lowered limits, and what makes the log hard to read',
      {
        start: "max_connections = '20'\nshared_buffers = '64MB'",
        reload: "log_min_messages = 'panic'\nlog_line_prefix = ''\nsearch_path = 'shop'",
      },
    ],
    [
      'an archive that cannot be reached from here',
      {
        start: "archive_mode = 'always'",
        reload: "archive_command = 'false'",
      },
    ],
  ])('%s', (_, tried) => {
    expect(trying(tried)).toEqual({ status: 0, said: '' });
  });
});

describe('pgraft-node try-settings refuses, with the setting, the cause and the fix,', () => {
  const fix = 'correct it, or remove it\n';
  const install = 'add the Debian package that has the library to packages (PGRAFT_PACKAGES), or remove it\n';

  it.each<[string, Tried, string]>([
    [
      'encryption without a certificate',
      { reload: "ssl = 'on'\nwork_mem = '8MB'" },
      `PostgreSQL does not start with ssl = 'on': could not load server certificate file "server.crt": No such file or directory; ${fix}`,
    ],
    [
      'a library that is not there for sessions',
      { reload: "session_preload_libraries = 'pg_hint_plan'" },
      `PostgreSQL refuses all logins with session_preload_libraries = 'pg_hint_plan': could not access file "pg_hint_plan": No such file or directory; ${install}`,
    ],
    [
      'a library that is not there at the start',
      { libraries: 'pg_stat_statements,pg_cron' },
      `PostgreSQL does not start with the library pg_cron: could not access file "pg_cron": No such file or directory; ${install}`,
    ],
    [
      'a value that is none',
      { reload: "work_mem = 'much'" },
      `PostgreSQL does not start with work_mem = 'much': invalid value for parameter "work_mem": "much"; ${fix}`,
    ],
    [
      'connections that are all reserved',
      { start: "max_connections = '5'\nsuperuser_reserved_connections = '7'" },
      'must be less than "max_connections" (5); ',
    ],
  ])('%s', (_, tried, sentence) => {
    const { status, said } = trying(tried);
    expect(said).toContain(sentence);
    expect(said).toMatch(/^pgraft-node: .*\n$/);
    expect(status).toBe(1);
  });

  it('buffers that do not fit into the memory of a server', () => {
    const options = ['--memory', '256m', '--memory-swap', '256m'];
    const { status, said } = trying({ start: "shared_buffers = '300MB'", options });
    expect(said).toMatch(
      /^pgraft-node: PostgreSQL does not fit into the memory of a server with shared_buffers = '300MB': it needs \d+ MiB of shared memory, and a server has 256 MiB of memory; /,
    );
    expect(status).toBe(1);
  });
});

describe('the volume of a server, which is only read,', () => {
  const mounted = ['--volume', `${volume}:/var/lib/postgresql:ro`];

  beforeAll(() => {
    // a self-signed certificate: openssl is what PostgreSQL itself uses
    const script = [
      `mkdir -p ${major}/main/global && cd ${major}/main && touch postmaster.pid standby.signal`,
      'openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -keyout server.key -out server.crt 2>/dev/null && chmod 600 server.key',
      `printf "work_mem = '16MB'\\nprimary_conninfo = 'host=nowhere'\\n" >postgresql.auto.conf`,
    ].join(' && ');
    docker(['run', '--rm', '--volume', `${volume}:/var/lib/postgresql`, '--entrypoint', 'bash', image, '-c', script]);
  });

  it('has the certificates that were put there', () => {
    expect(trying({ reload: "ssl = 'on'", options: mounted })).toEqual({ status: 0, said: '' });
  });

  it('has what ALTER SYSTEM has set, which counts more than the settings, and may be to blame', () => {
    const { said } = trying({ reload: "ssl = 'on'\nssl_cert_file = '/nowhere'", options: mounted });
    expect(said).toContain('could not load server certificate file "/nowhere"');
    const alter = (line: string) => {
      const entry = ['--volume', `${volume}:/var/lib/postgresql`, '--entrypoint', 'bash', image];
      docker(['run', '--rm', ...entry, '-c', `echo "${line}" >>${major}/main/postgresql.auto.conf`]);
    };
    alter("ssl_cert_file = 'server.crt'");
    const overruled = { reload: "ssl = 'on'\nssl_cert_file = '/nowhere'", options: mounted };
    expect(trying(overruled)).toEqual({ status: 0, said: '' });
    alter("ssl_cert_file = '/lost'");
    expect(trying({ options: mounted })).toEqual({ status: 0, said: '' });
    alter("ssl = 'on'");
    expect(trying({ options: mounted }).said).toBe(
      'pgraft-node: PostgreSQL does not start with what ALTER SYSTEM has set on a server: could not load server certificate file "/lost": ' +
        'No such file or directory; correct it, or remove it\n',
    );
  });
});
