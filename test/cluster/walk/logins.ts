/** The logins of a healthy cluster: each is tried once. A secret changes only when a step is to change it. */
import { expect } from 'vitest';
import { roleVolume } from '../../../cluster/role-credentials.js';
import { outcomeOf } from '../../support/declared-roles.js';
import { ensureImage } from '../../support/image.js';
import { encrypted, readUrl } from '../../support/primary-connection.js';
import { docker, dockerLines } from '../../support/shell.js';
import type { Secret } from './model.js';
import { containerRoles, type Team } from './team.js';

export interface Changes {
  readonly must: readonly Secret[];
  readonly may: readonly Secret[];
}

/** They leave no row. */
const statements = {
  app: 'create table probe (); drop table probe; select current_user',
  web: 'with r as (update products set code = code returning 1) select current_user from r limit 1',
  billing: 'select current_user from products limit 1',
};

/** Prints a line for each URL of the volume, and then one each for its secret, its certificate and its CA. */
const inContainer = `cd /run/db
  for file in *url; do echo "$file $(psql "$(cat $file)" -Atqc "$1")"; done
  for files in 'password client.key' client.crt ca.crt; do echo "=$(cat $files 2>/dev/null | base64 -w0)"; done`;

export class Logins {
  readonly #secrets = new Map<Secret, string>();
  /** By their keys. */
  readonly #certificates = new Map<string, string>();

  constructor(private readonly team: Team) {}

  async expectAll(changes: Changes): Promise<void> {
    const { team } = this;
    const formers = new Map(this.#secrets);
    const found = await Promise.all([
      ...(['app', ...containerRoles] as const).map(async (role) => this.#ofContainer(role)),
      this.#ofServers(),
      this.#ofHost(),
    ]);
    this.#secrets.clear();
    for (const [secret, value] of found.flat()) {
      expect(value, `the copies of the secret ${secret}`).toBe(this.#secrets.get(secret) ?? value);
      this.#secrets.set(secret, value);
    }
    const changed = [...formers].filter(([secret, value]) => this.#secrets.get(secret) !== value);
    const unforeseen = changed.map(([secret]) => secret).filter((secret) => !changes.may.includes(secret));
    expect(unforeseen, 'the secrets that have changed').toEqual(changes.must);
    for (const [user, former] of changed.filter(([secret]) => secret !== 'CA')) {
      const cert = this.#certificates.get(former);
      const login =
        cert === undefined ? { password: former } : { ssl: { cert, key: former, rejectUnauthorized: false } };
      const refusal = await outcomeOf({ ...this.#endpoint(), user, database: 'app', ...login }, 'select 1');
      expect(refusal, `a login with the former secret of ${user}`).toMatch(
        /authentication failed|certificate|SSL|password/,
      );
    }
    const plain = { ...this.#endpoint(), ssl: false, user: 'app', password: this.#secrets.get('app') };
    const isAdmitted = (await outcomeOf(plain, 'select 1')) === '1';
    expect(isAdmitted, 'a login without TLS').toBe(!team.model.on.includes('required'));
  }

  /** The standby cluster serves the same roles. */
  async expectReaders(): Promise<void> {
    const { team } = this;
    const reads = async (role: string) => {
      const words = `url --read-only --driver node-postgres --role ${role} --database shop`;
      const url = await team.must(words, { site: team.standbySite });
      expect(await outcomeOf(url, statements.billing), 'a login at the standby cluster').toBe(role);
    };
    await Promise.all(containerRoles.map(reads));
  }

  #endpoint() {
    const { bindAddress = '127.0.0.1', postgresPort, tls } = this.team.props();
    const endpoint = { host: bindAddress, port: postgresPort };
    return tls === true ? encrypted(endpoint) : endpoint;
  }

  async #ofContainer(role: keyof typeof statements): Promise<[Secret, string][]> {
    const { on } = this.team.model;
    const prefix = this.team.prefix();
    const volume = role === 'app' ? `${prefix}-credentials` : roleVolume(prefix, { role, database: 'shop' });
    const lines = await dockerLines(
      ...['run', '--rm', '--user=0', `--network=${prefix}-network`, `--volume=${volume}:/run/db:ro`],
      ...['--entrypoint=sh', ensureImage(), '-c', `exec 2>&1; ${inContainer}`, 'application', statements[role]],
    );
    const isPooled = role !== 'billing' || !on.includes('certificate');
    const files = on.includes('pooler') ? [...(isPooled ? ['pooler_url'] : []), 'session_url', 'url'] : ['url'];
    expect(lines.slice(0, -3), `the logins with ${volume}`).toEqual(files.map((file) => `${file} ${role}`));
    const [secret = '', certificate = '', authority = ''] = lines.slice(-3).map((line) => atob(line.slice(1)).trim());
    if (certificate !== '') this.#certificates.set(secret, certificate);
    return [
      [role, secret],
      // a volume keeps its CA when TLS goes off
      ['CA', on.includes('tls') ? authority : ''],
    ];
  }

  async #ofServers(): Promise<[Secret, string][]> {
    const secretOf = async (server: string, name: string) => docker('exec', server, 'pgraft-node', 'secret', name);
    const read = async (server: string): Promise<[Secret, string][]> => [
      ['app', await secretOf(server, 'application')],
      ['postgres', await secretOf(server, 'superuser')],
    ];
    return (await Promise.all((await this.team.servers()).map(read))).flat();
  }

  /** As `url` prints it, with the files in this folder. */
  async #ofHost(): Promise<[Secret, string][]> {
    const { team } = this;
    const url = await team.must('url --read-only --driver node-postgres --role billing --database shop');
    expect(await outcomeOf(url, statements.billing), 'a login from the host').toBe('billing');
    return team.model.on.includes('certificate') ? [] : [['billing', readUrl(url).login.password]];
  }
}
