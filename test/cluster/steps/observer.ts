/** Compares the cluster with the model, as its applications and operators see it. */
import { readdirSync } from 'node:fs';
import { expect } from 'vitest';
import { roleVolume } from '../../../cluster/role-credentials.js';
import { readSecrets } from '../../../scripts/state/secrets.js';
import { outcomeOf } from '../../support/declared-roles.js';
import { ensureImage } from '../../support/image.js';
import { dockerLines } from '../../support/shell.js';
import { raftKey, type Model } from './model.js';
import type { Team } from './team.js';

const allRows = "select coalesce(string_agg(id::text, ',' order by id), 'none') from orders";

export class Observer {
  /** The values that each secret has had, oldest first. */
  readonly #secrets = new Map<string, string[]>();
  /** Those whose commit was acknowledged. */
  readonly #rows: number[] = [];

  constructor(private readonly team: Team) {}

  /** The command that rotates this password names the file. */
  expectSuperuserInFolder(model: Model): void {
    const { superuser_password = '' } = readSecrets(this.team.site.file('secrets.json')) ?? {};
    this.#expectSecret(model, 'postgres', superuser_password, 'secrets.json');
  }

  async expectServers(model: Model): Promise<void> {
    const { app } = this.team;
    const { nodes, workMem, maxConnections } = model.code;
    const servers = Object.keys(await app.servers());
    expect(servers).toHaveLength(nodes);
    const script = 'for name in raft application superuser; do pgraft-node secret $name | head -n 1; done';
    for (const server of servers) {
      const values = await dockerLines('exec', server, 'sh', '-ec', script);
      for (const [index, secret] of [raftKey, 'app', 'postgres'].entries())
        this.#expectSecret(model, secret, values[index] ?? '', server);
    }
    const inForce = `select current_setting('work_mem'), current_setting('max_connections'),
      (select count(*) from pg_stat_replication where state = 'streaming'), (select count(*) from pg_database where datname = 'shop')`;
    expect(await app.sql(inForce)).toBe(`${workMem}MB|${maxConnections}|${nodes - 1}|1`);
  }

  /** The newest one is in use, and the key of each is sealed. */
  async expectArchives(model: Model): Promise<void> {
    const entries = readdirSync(this.team.site.folder, { withFileTypes: true });
    const stored = entries.flatMap((entry) => (entry.isDirectory() ? entry.name : [])).sort();
    expect(stored).toHaveLength(model.archives);
    const sealed = entries.flatMap(({ name }) => (name.endsWith('.age') ? name.split('.', 1) : []));
    expect(new Set(sealed)).toEqual(new Set(stored));
    const listed = await this.#printed(model, 'backups');
    expect(listed).toMatch(/^\d{8}-\d{6}F /);
    expect(/^Older archives, .*: (.*)$/m.exec(listed)?.[1]?.split(', ') ?? []).toEqual(stored.slice(0, -1));
  }

  /** An application on the host logs in with the URL of `role`. No former password of any role works. */
  async expectUrl(model: Model, role: string): Promise<void> {
    const ofRole = role === 'app' ? [] : ['--role', role, '--database', 'app'];
    const url = await this.#printed(model, 'url', '--driver', 'node-postgres', ...ofRole);
    this.#expectSecret(model, role, decodeURIComponent(new URL(url).password), 'url');
    expect(await outcomeOf(url, 'select current_user')).toBe(role);
    for (const [username, passwords] of this.#secrets) {
      if (username === raftKey) continue;
      for (const password of passwords) {
        const outcome = await outcomeOf(Object.assign(new URL(url), { username, password }).href, 'select 1');
        const isFormer = password !== passwords.at(-1);
        expect(outcome).toBe(isFormer ? `password authentication failed for user "${username}"` : '1');
      }
    }
  }

  /** With what its credentials volume has, app writes one more row, and each role reads all. */
  async expectApplications(model: Model): Promise<void> {
    const { prefix } = this.team.app;
    const roles = ['app', ...model.code.roles];
    const volumeOf = (role: string) =>
      role === 'app' ? `${prefix}-credentials` : roleVolume(prefix, { role, database: 'app' });
    const mounts = roles.flatMap((role) => ['--volume', `${volumeOf(role)}:/run/db/${role}:ro`]);
    const row = this.#rows.length;
    const write = `${row === 0 ? 'create table orders (id int primary key);' : ''} insert into orders values (${row})`;
    const script = `psql "$(cat app/url)" -qc "${write}"
      for role; do echo "$(cat $role/password)"; psql "$(cat $role/url)" -Atc "select current_user, (${allRows})"; done`;
    const lines = await dockerLines(
      ...['run', '--rm', '--network', `${prefix}-network`, ...mounts, '--workdir', '/run/db'],
      ...['--entrypoint', 'sh', ensureImage(), '-ec', script, 'application', ...roles],
    );
    this.#rows.push(row);
    for (const [index, role] of roles.entries()) {
      this.#expectSecret(model, role, lines[2 * index] ?? '', volumeOf(role));
      expect(lines[2 * index + 1]).toBe(`${role}|${this.#rows.join()}`);
    }
  }

  /** Secrets are random, so the model knows only their number in the order of first appearance. */
  #expectSecret({ changes }: Model, secret: string, value: string, place: string): void {
    const values = [...new Set([...(this.#secrets.get(secret) ?? []), value])];
    this.#secrets.set(secret, values);
    expect(values.indexOf(value), `the changes of the secret of ${secret}, in ${place}`).toBe(changes[secret] ?? 0);
  }

  async #printed({ code }: Model, ...args: string[]): Promise<string> {
    const { status, stdout, output } = await this.team.type({ args, code });
    expect(status, output).toBe(0);
    return stdout.trim();
  }
}
