/** Two clusters in one stack of a user's app, with one S3 store. `east` begins with the data. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { expect } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { OwnApp } from '../../support/own-app.js';
import { major } from '../../support/postgres-version.js';
import { readUrl } from '../../support/primary-connection.js';
import { S3Store } from '../../support/s3-store.js';
import { docker, mustRun, run, type Ended } from '../../support/shell.js';
import { throughDocker } from '../../support/through-docker.js';
import { WriteLoad } from '../../support/write-load.js';
import { findLost, rangesQuery, type Range } from '../../support/write-record.js';
import { writeWalUntilStop } from './wal-writer.js';

export type SiteName = 'east' | 'west';

export const otherSite = (site: SiteName): SiteName => (site === 'east' ? 'west' : 'east');

/** Each write says which site took it, in place of the promotion. A primary that knows no leader must try it too. */
export const insertWithSite = `
  INSERT INTO writes (id, client, sent_at, promotion_term, server)
  SELECT $1, $2, $3, (SELECT bool_or(address LIKE '%-west-%')::int FROM pgraft_get_nodes()), node_id
  FROM pgraft_get_cluster_status()
  RETURNING server::float8, promotion_term::float8 AS promotion, 0::float8 AS started`;

/** Runs a docker command, and then kills all who started it if its arguments or its input match. */
const killer = (real: string) => `#!/bin/bash
[[ "$1" == exec && "$*" == @(*pgraft-node*|*site.json*) ]] || exec '${real}' "$@"
input="$(cat; echo .)"
printf '%s' "\${input%.}" | '${real}' "$@"
status=$?
[[ ! "$* $input" =~ $KILL_AFTER ]] || kill -KILL -- "-$(cat "$KILL_GROUP")"
exit $status
`;

export class TwoSites {
  /** JavaScript that precedes the clusters in the main file. */
  preamble = '';
  readonly #props = new Map<SiteName, object>();

  private constructor(
    readonly app: OwnApp,
    readonly store: S3Store,
    readonly common: Readonly<Record<SiteName, { readonly postgresPort: number; readonly backup: object }>>,
  ) {}

  /** @param more props of both @param isSealed their backups have a recipient */
  static async undeployed(more: object = {}, { isSealed = true } = {}): Promise<TwoSites> {
    const [store, app, key] = [await S3Store.open(), await OwnApp.open(), await generateIdentity()];
    Object.assign(app.env, store.env, store.keys, { PGRAFT_AGE_KEY: key });
    const backup = { s3: store.settings, ...(isSealed && { recipients: [await identityToRecipient(key)] }) };
    const propsOf = async () => ({ postgresVersion: major, backup, ...(await app.clusterPorts()), ...more });
    return new TwoSites(app, store, { east: await propsOf(), west: await propsOf() });
  }

  /** Deploys `east`. */
  static async open(...options: Parameters<typeof TwoSites.undeployed>): Promise<TwoSites> {
    const sites = await TwoSites.undeployed(...options);
    try {
      await sites.mustDeploy('east', {});
      return sites;
    } catch (error) {
      await sites.close();
      throw error;
    }
  }

  prefix(site: SiteName): string {
    return `${this.app.prefix}-${site}`;
  }

  server(site: SiteName, name: string): string {
    return `${this.prefix(site)}-${name}`;
  }

  async servers(site: SiteName): Promise<string[]> {
    return Object.keys(await this.app.servers(this.prefix(site))).sort();
  }

  /** The prop that has `site` follow the other. */
  standby(site: SiteName, more: object = {}): object {
    return { standbyOf: { cluster: this.prefix(otherSite(site)), ...more } };
  }

  declare(site: SiteName, props: object): void {
    this.#props.set(site, props);
    const clusters = [...this.#props].map(
      ([name, own]) =>
        `new PgraftCluster(stack, '${this.prefix(name)}', ${JSON.stringify({ ...this.common[name], ...own })});`,
    );
    this.app.write([this.preamble, ...clusters].join('\n'));
  }

  async deploy(site: SiteName, props: object): Promise<Ended> {
    const isNew = (await this.servers(site)).length === 0;
    this.declare(site, props);
    return isNew ? this.store.during(this.prefix(site), async () => this.app.deploy()) : this.app.deploy();
  }

  async mustDeploy(site: SiteName, props: object): Promise<string> {
    const { status, output } = await this.deploy(site, props);
    expect(status, output).toBe(0);
    return output;
  }

  async command(site: SiteName, ...args: string[]): Promise<Ended> {
    return this.app.command(args, this.prefix(site), { deadline: 20 * 60_000 });
  }

  async must(site: SiteName, ...args: string[]): Promise<string> {
    const { status, output } = await this.command(site, ...args);
    expect(status, output).toBe(0);
    return output;
  }

  /** Runs the command until a step of it matches `pattern`, a regular expression of bash. */
  async killAfter(pattern: string, site: SiteName, ...args: string[]): Promise<void> {
    const directory = join(this.app.directory, 'killer');
    const real = (await mustRun('sh', ['-c', 'command -v docker'], { env: this.app.env })).stdout.trim();
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, 'docker'), killer(real), { mode: 0o755 });
    const group = join(directory, 'group');
    const PATH = [directory, this.app.env['PATH']].join(delimiter);
    const env = { ...(await throughDocker()), PATH, KILL_AFTER: pattern, KILL_GROUP: group };
    const started = (pid: number) => {
      writeFileSync(group, String(pid));
    };
    const { status, output } = await this.app.command(args, this.prefix(site), { env, started });
    expect(status, `${pattern}: ${output}`).toBe(128);
    const locks = async () => docker('ps', '--quiet', '--filter', `name=${this.app.prefix}.*lock`);
    await eventually('the locks of the killed command to end', locks, (ids) => ids === '', 60_000);
  }

  /** As the command does: the standbys first, so the primary's WAL is longer. @returns the primary */
  async stopDemoted(site: SiteName): Promise<string> {
    const primary = await this.app.primary(this.prefix(site));
    const stop = async (server: string) =>
      docker('exec', server, 'pgraft-node', 'demotion', 'stop', this.prefix(otherSite(site)));
    await writeWalUntilStop(primary);
    await Promise.all((await this.servers(site)).filter((server) => server !== primary).map(stop));
    await stop(primary);
    return primary;
  }

  /** As a CI runner that has kept nothing. */
  forgetFolder(): void {
    rmSync(join(this.app.directory, '.pgraft'), { recursive: true, force: true });
  }

  async sql(site: SiteName, text: string): Promise<string> {
    return this.app.sql(text, this.prefix(site));
  }

  /** The answer of one server in database `app`; undefined if it gives none. */
  async ask(server: string, text: string): Promise<string | undefined> {
    const { status, stdout } = await run('docker', [
      'exec',
      server,
      'psql',
      '-U',
      'postgres',
      '-d',
      'app',
      '-XAtc',
      text,
    ]);
    return status === 0 ? stdout.trim() : undefined;
  }

  /** Has the primary of `site` archive all, as archive_timeout would. */
  async archive(site: SiteName): Promise<void> {
    await docker('exec', await this.app.primary(this.prefix(site)), 'pgbackrest', '--stanza=pgraft', 'check');
  }

  /** Waits until every server of `site` gives that answer. */
  async awaitAnswer(site: SiteName, text: string, answer: string): Promise<void> {
    const servers = await this.servers(site);
    const answers = async () => Promise.all(servers.map(async (server) => this.ask(server, text)));
    await eventually(
      `${site} to answer ${answer} to ${text}`,
      answers,
      (all) => all.every((one) => one === answer),
      90_000,
    );
  }

  /** The metric of what its first server lacks to take over. */
  async lacks(site: SiteName): Promise<Record<string, number>> {
    const request = 'exec 3<>/dev/tcp/127.0.0.1/8008; printf "GET /metrics HTTP/1.0\\r\\n\\r\\n" >&3; cat <&3';
    const text = await docker('exec', this.server(site, 'primary'), 'bash', '-c', request);
    const series = [...text.matchAll(/^pgraft_standby_cluster_lacks\{what="(\w+)"\} (\d)$/gm)];
    return Object.fromEntries(series.map(([, what = '', value]) => [what, Number(value)]));
  }

  async awaitStatus(site: SiteName, part: string, deadline = 120_000): Promise<void> {
    const status = async () => (await this.command(site, 'status')).output;
    await eventually(`the status of ${site} to say "${part}"`, status, (text) => text.includes(part), deadline);
  }

  /** Clients with the servers of both sites in their URL, and one that stays with each server. */
  async beginWrites(): Promise<WriteLoad> {
    const [east, west] = [readUrl(await this.url('east')), readUrl(await this.url('west'))];
    expect(west.login).toEqual(east.login);
    const endpoints = [...east.endpoints, ...west.endpoints];
    return WriteLoad.begin({
      endpoints,
      login: east.login,
      clients: 2,
      pace: 50,
      retry: 200,
      loyal: true,
      loyalPace: 500,
      insert: insertWithSite,
    });
  }

  async url(site: SiteName, ...args: string[]): Promise<string> {
    const { status, stdout, output } = await this.command(site, 'url', ...args);
    expect(status, output).toBe(0);
    return stdout.trim();
  }

  async expectAllWrites(site: SiteName, load: WriteLoad): Promise<void> {
    const acknowledged = load.acknowledgedWrites();
    const ranges = JSON.parse(await this.sql(site, `select json_agg(r) from (${rangesQuery}) r`)) as Range[];
    expect(findLost(acknowledged, ranges)).toEqual([]);
  }

  async close(): Promise<void> {
    await this.store.close();
    await this.app.close();
  }
}

/** Waits for a write at `site`. From `since` on, the other must have acknowledged none after the first of this one. */
export async function expectOneWriter(site: SiteName, load: WriteLoad, since: number): Promise<void> {
  const at = (name: SiteName) =>
    load
      .acknowledgedWrites()
      .filter(({ promotion, acknowledged }) => acknowledged > since && promotion === Number(name === 'west'));
  await eventually(
    `a write at ${site}`,
    () => at(site).length,
    (count) => count > 0,
    30_000,
  );
  const first = Math.min(...at(site).map(({ acknowledged }) => acknowledged));
  expect(at(otherSite(site)).filter(({ acknowledged }) => acknowledged >= first)).toEqual([]);
}
