/** Both reviews of an edit of a construct's props. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll } from 'vitest';
import { declaredPolicy } from '../../../cluster/access.js';
import {
  connectGroup,
  extensionsOf,
  maySetRole,
  readDatabases,
  readGroup,
  writeGroup,
  writtenDatabases,
  type Catalog,
} from '../../../cluster/catalog.js';
import { isLost } from '../../../cluster/hosts.js';
import { preferredIds } from '../../../cluster/preferred-primary.js';
import { PgraftCluster, placeKey } from '../../../constructs/pgraft-cluster.js';
import type { ClusterView } from '../../../scripts/access/view.js';
import { obstaclesOf } from '../../../scripts/catalog/changes.js';
import { nothingExists, type Existing, type ExistingRole } from '../../../scripts/catalog/existing.js';
import { reviewsOf } from '../../../scripts/operations/checks/plan-review.js';
import { reviewAccess } from '../../../scripts/plan/access.js';
import { plannedCatalog, reviewCatalog, type PlannedCatalog } from '../../../scripts/plan/catalog.js';
import { changesOf } from '../../../scripts/plan/changes.js';
import { clustersIn } from '../../../scripts/plan/clusters.js';
import { declarationOf } from '../../../scripts/plan/declaration.js';
import { deployedVoters } from '../../../scripts/plan/report-replicas.js';
import { review, type Review } from '../../../scripts/plan/review.js';
import { withSilentMachine } from '../../unit/scripts/fake-machines.js';
import { healthyView } from '../../unit/scripts/fakes.js';
import { viewWithReportReplica } from '../../unit/scripts/report-view.js';
import { synthesizeOwn } from '../own-stack.js';
import type { Template } from '../synthesize.js';

/** Has images of one file, which are quick to hash, and is removed after the test file. */
export function openProject() {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-review-'));
  afterAll(() => {
    rmSync(directory, { recursive: true });
  });
  for (const image of ['server', 'pooler', 'exporter']) {
    mkdirSync(join(directory, 'images', image), { recursive: true });
    writeFileSync(join(directory, 'images', image, 'Dockerfile'), 'FROM scratch\n');
  }
  const declare = (props: object): Template => {
    // cdktf keeps a stack trace for each token, and mapping those to the sources is slow
    const usual: unknown = Reflect.get(Error, 'prepareStackTrace');
    Error.prepareStackTrace = () => '';
    try {
      return synthesizeOwn((stack) => {
        stack.node.setContext(placeKey, { program: directory });
        return new PgraftCluster(stack, 'pgraft', { home: directory, ...props });
      });
    } finally {
      Reflect.set(Error, 'prepareStackTrace', usual);
    }
  };
  return { directory, declare };
}

/** What `plan --state-only` says of the first cluster. */
export async function fromState(plan: string): Promise<Review> {
  const [first] = (await reviewsOf(plan, { stateOnly: true })).reviews;
  if (first === undefined) throw new Error('the plan has no cluster');
  return first;
}

/** The review of a healthy cluster that is as it was deployed, and passes the rules that need Docker. */
export function fullReview(json: string): Review {
  const [{ prefix, plan } = { prefix: '', plan: undefined }] = clustersIn(json);
  const declaration = plan && declarationOf(prefix, plan);
  if (plan === undefined || declaration?.cluster === undefined) throw new Error('the plan declares no cluster');
  const { cluster, shrinkBelowMajority } = declaration;
  const { machines } = cluster;
  const changes = changesOf(prefix, plan);
  const { length } = changes.deployed;
  const servers = deployedVoters(changes).length < length ? viewWithReportReplica(length) : healthyView(length);
  const healthy: ClusterView = { ...servers, ...(machines && { machines }) };
  const view = (machines ?? []).filter(isLost).reduce((one, { id }) => withSilentMachine(one, id), healthy);
  const pooler = plan.resources.get(`docker_container.rw${machines ? '-1' : ''}`);
  const catalogReview = (planned: PlannedCatalog) => {
    const existing = inForce(planned.before);
    const policy = declaredPolicy(planned.before);
    const access = reviewAccess({
      before: { policy, hasPoolers: pooler?.before !== undefined },
      after: { policy: declaredPolicy(planned.after, policy), hasPoolers: pooler?.after !== undefined },
      created: planned.after.roles.map(({ name }) => name).filter((name) => !existing.roles.has(name)),
      hasHosts: machines !== undefined,
    });
    const obstacles = obstaclesOf(planned.after, existing, changes.protection.before || changes.protection.after);
    return reviewCatalog(planned, { existing, access, obstacles, jobs: { found: [], unread: [] }, repair: 'start' });
  };
  const planned = plannedCatalog(plan);
  return review({
    ...{
      prefix,
      changes,
      machines,
      shrinkBelowMajority,
      firstUnfinished: false,
      others: [],
      obstacles: [],
      remarks: [],
    },
    situation: { kind: 'live', view },
    preferred: cluster.preferredPrimary === undefined ? undefined : preferredIds(cluster),
    catalog: planned && catalogReview(planned),
  });
}

/** What PostgreSQL has after a deploy. It is written apart from asDeployed(), which it is to check. */
function inForce(declared: Catalog): Existing {
  const role = (name: string, more: Partial<ExistingRole> = {}): ExistingRole => ({
    ...{ name, login: false, hasPassword: false, createDatabase: false, replication: false, connectionLimit: -1 },
    ...{ inherit: true, superuser: false, createRole: false, bypassRls: false, memberships: [], settings: [] },
    ...more,
  });
  const own = declared.roles.map(({ name, memberOf, readOnly, readWrite = [], settings, ...given }) => {
    const { login, createDatabase, replication, connectionLimit, clientCertificate = false } = given;
    const { inherit = true, createRole = false, bypassRls = false } = given;
    const reads = [...new Set([...readOnly, ...readWrite])].map(readGroup);
    const groups = [...memberOf, ...reads, ...readWrite.map(writeGroup), ...(replication ? [connectGroup] : [])];
    return role(name, {
      ...{ login, createDatabase, replication, connectionLimit, inherit, createRole, bypassRls },
      ...{ hasPassword: login, hasCertificate: login && clientCertificate },
      settings: settings.map((pair) => pair.join('=')),
      memberships: groups.map((group) => ({
        ...{ group, grantor: 'postgres' },
        options: maySetRole(group) ? (given.inherit === false ? ['set'] : ['inherit', 'set']) : ['inherit'],
      })),
    });
  });
  const groups = [
    connectGroup,
    ...readDatabases(declared).map(readGroup),
    ...writtenDatabases(declared).map(writeGroup),
  ];
  const roles = [role('app', { login: true, hasPassword: true }), ...groups.map((name) => role(name)), ...own];
  const databases = [{ name: 'app', owner: 'app' }, ...declared.databases].map(({ name, owner }) => ({
    ...{ name, owner, allowsConnections: true, isInvalid: false, isBusy: false, publicRights: [] },
    connecting: [connectGroup, readGroup(name)],
  }));
  const installed = ({ name, schema = 'public', version = '1.0' }: ReturnType<typeof extensionsOf>[number]) => ({
    ...{ name, schema, version },
    ...{ reachable: [version], refusedMoves: [], isShared: true },
  });
  const covered = ['postgres', ...roles.map(({ name }) => name)];
  const contents = {
    unreadable: { number: 0, first: [] },
    unwritable: { number: 0, first: [] },
    owners: [],
    covered,
    coveredForWrites: covered,
    privateDefiners: [],
  };
  return {
    ...nothingExists,
    contents: new Map(databases.map(({ name }) => [name, contents])),
    roles: new Map(roles.map((one) => [one.name, one])),
    databases: new Map(databases.map((one) => [one.name, one])),
    extensions: new Map(declared.databases.map((one) => [one.name, extensionsOf(one).map(installed)])),
  };
}
