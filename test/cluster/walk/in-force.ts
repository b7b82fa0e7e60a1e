/** Whether the servers have what the code declares, and nothing that it no longer does. */
import { join } from 'node:path';
import { expect } from 'vitest';
import { companionTag, imageTag } from '../../../cluster/image-tag.js';
import { patchLabel } from '../../../cluster/topology.js';
import { holdersOf } from '../../support/docker-objects.js';
import { docker, dockerLines } from '../../support/shell.js';
import { featureNames, otherAddress, patchDate, serversOf, type Feature } from './features.js';
import type { Team } from './team.js';

interface Container {
  readonly Config: { readonly Env: readonly string[]; readonly Labels: Readonly<Record<string, string>> };
  readonly HostConfig: {
    readonly Memory: number;
    readonly ShmSize: number;
    readonly NanoCpus: number;
    readonly PortBindings: Readonly<Record<string, readonly { HostIp: string; HostPort: string }[] | undefined>>;
  };
}

/** The features that SQL shows, on any server. */
const conditions = {
  three: '(select count(*) from pgraft_get_nodes() where voter) = 3',
  report: '(select count(*) from pgraft_get_nodes() where not voter) = 1',
  library: "current_setting('shared_preload_libraries') ~ 'auto_explain'",
  reload: "current_setting('work_mem') = '9MB'",
  limit: "current_setting('max_connections') = '120'",
  logical: "current_setting('wal_level') = 'logical'",
  consumers: "current_setting('max_wal_senders') = '54'",
  locked: "not (select rolcanlogin from pg_roles where rolname = 'auditor')",
  certificate: "exists (select from pg_hba_file_rules where auth_method = 'cert')",
  allow: "exists (select from pg_hba_file_rules where address = '172.16.0.0')",
  tls: "current_setting('ssl') = 'on'",
} satisfies Partial<Record<Feature, string>>;

const mebibyte = 1024 ** 2;

/** Call it when every server has replayed the last deploy. logins.ts tries `required`, and a recovery `recipient`. */
export async function expectInForce(team: Team): Promise<void> {
  const { on, serving } = team.model;
  const prefix = team.prefix();
  const [servers, running, holders] = await Promise.all([
    team.servers(),
    dockerLines('ps', '--filter', `label=pgraft.cluster=${prefix}`, '--format', '{{.Names}}'),
    holdersOf(prefix),
  ]);
  expect(servers).toHaveLength(serversOf(on));
  const pairs = Object.entries(conditions).map(([feature, condition]) => `'${feature}', ${condition}`);
  const check = async (server: string) => {
    const [inSql, inspected, store] = await Promise.all([
      team.sqlIn('app', server)(`select json_build_object(${pairs.join(', ')})`),
      docker('inspect', '--format', '{{json .}}', server),
      docker('exec', server, 'pgraft-node', 'secret', 'backup'),
    ]);
    const { Config, HostConfig } = JSON.parse(inspected) as Container;
    const [published] = HostConfig.PortBindings['5432/tcp'] ?? [];
    const found: Partial<Record<Feature, boolean>> = {
      ...(JSON.parse(inSql) as object),
      port: [0, 1, 2, 3].includes(Number(published?.HostPort) - team.ports[serving].otherPostgres),
      bind: published?.HostIp === otherAddress,
      health: HostConfig.PortBindings['8008/tcp'] !== undefined,
      memory: HostConfig.Memory === 1024 * mebibyte,
      shm: HostConfig.ShmSize === 256 * mebibyte,
      cpus: HostConfig.NanoCpus === 1.5e9,
      rate: Config.Env.includes('PGRAFT_MAX_COPY_RATE=200'),
      days: /^repo1-retention-full=7$/m.test(store),
      pooler: running.includes(`${prefix}-rw`),
      exporter: running.includes(`${prefix}-exporter`),
      protect: holders.length > 0,
      patched: Config.Labels[patchLabel] === patchDate,
    };
    expect(store, `the S3 keys of ${server}`).toContain(team.s3Keys['PGRAFT_S3_SECRET']);
    const wrong = featureNames.filter((feature) => found[feature] === !on.includes(feature));
    expect(wrong, `the features that ${server} has otherwise than the code`).toEqual([]);
  };
  await Promise.all(servers.map(check));
  for (const server of await team.servers(team.standbySite)) {
    const store = await docker('exec', server, 'cat', '/var/lib/postgresql/cluster/follow/store/store.conf');
    expect(store, `the S3 keys of ${server}`).toContain(team.s3Keys['PGRAFT_S3_SECRET']);
  }
  if (on.includes('registry')) await expectPushed(team);
  if (on.includes('preferred')) expect(await team.primary()).toBe(`${prefix}-replica1`);
  if (on.includes('crm')) expect(await team.sqlIn('crm')('select 1')).toBe('1');
}

/** The registry has the image of the servers, and those of the poolers and the exporter if they run. */
async function expectPushed(team: Team): Promise<void> {
  const { on } = team.model;
  const [settings, tags] = [team.props(), await team.registry.tags()];
  // the installed package may be a release, whose images have other tags
  const sources = join(team.app.directory, 'node_modules', 'pgraft-cluster');
  const images = [
    imageTag(sources, settings),
    ...(['pooler', 'exporter'] as const)
      .filter((one) => on.includes(one))
      .map((one) => companionTag(one, sources, settings)),
  ];
  for (const image of images)
    expect(tags).toContainEqual(expect.stringMatching(`${image.replace(/.*:/, '')}-[a-z]\\w+64$`));
}
