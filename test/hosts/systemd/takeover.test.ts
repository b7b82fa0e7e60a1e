/**
 * A cluster that 0.4.0 has deployed by its own guide, with that guide's firewall, on machines that boot systemd. One
 * application writes from the first deploy on. The tests follow each other.
 */
import { copyFileSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { wide } from '../../support/eventually.js';
import { ensureCompanionImage, ensureImage } from '../../support/image.js';
import { withRelease } from '../../support/installed-release.js';
import { blocksOf } from '../../support/page-blocks.js';
import { encrypted, openSession, readUrl } from '../../support/primary-connection.js';
import { mustRun } from '../../support/shell.js';
import { psql } from '../application.js';
import { operatorAddress } from '../rig/network.js';
import { Machine } from './machine.js';
import { answersOf, clusterPorts, outsider, targetsOn } from './ports.js';
import { blockDeadline, clientNetwork, printed, program, withAddresses } from './reader.js';
import { endAtFirstFailure, prefix, Site } from './site.js';

vi.setConfig({ testTimeout: blockDeadline, hookTimeout: blockDeadline });

/** 0.4.0, the last release whose guide had the user write the firewall. */
const release = '242d6835';
const guide = (await mustRun('git', ['show', `${release}:docs/guide/production.md`], { cwd: import.meta.dirname }))
  .stdout;

/** Nothing listens there, so only the team's own rule keeps the port from refusing a connection. */
const ownPort = 2049;
const ownRules = `table inet own {
  chain input {
    type filter hook input priority filter
    tcp dport ${ownPort} drop
  }
}
`;

let site: Site;
let formerMain: string;

function formerBlock(heading: string, language = 'console'): string {
  const [block] = blocksOf(guide, heading, language);
  if (block === undefined) throw new Error(`the guide of ${release} has no ${language} block under "${heading}"`);
  return site.filledIn(withAddresses(block));
}

/** Steps 1 and 2 of the former guide. */
async function prepareByHand(machine: Machine): Promise<void> {
  const blocks = formerBlock('1. Prepare the machines') + formerBlock('2. Close the ports', 'sh');
  await site.reader.type(blocks.replaceAll(site.machine(1).address, machine.address));
  await site.reader.type(`ssh ${machine.ssh} sudo tee --append /etc/pgraft.nft`, ownRules);
  await site.reader.typeOn(machine, formerBlock('2. Close the ports'));
}

/** The machines take them from the reader's engine. */
function buildCompanions(sources?: string): void {
  for (const companion of ['pooler', 'exporter'] as const) ensureCompanionImage(companion, sources);
}

/** Throughout `work`, no port opens to the outsider, and no server's port drops a client's packets. */
async function expectFirewallDuring(work: () => Promise<unknown>): Promise<void> {
  const targets = [
    ...targetsOn(site.machines, clusterPorts, outsider),
    // the packets for a pooler also get lost while Docker replaces its container
    ...targetsOn(site.machines, [5432, 8008], operatorAddress),
  ];
  const answers = await answersOf(site.rig, targets, work);
  expect(answers.filter(({ localAddress, answer }) => (localAddress === outsider) !== (answer === 'silent'))).toEqual(
    [],
  );
}

/** A session at each server and at each session address of the poolers still answers after `work`. */
async function expectSessionsToOutlast(work: () => Promise<unknown>): Promise<void> {
  const { login } = readUrl(await site.url());
  const patience = { connect: wide, statement: wide };
  const opening = site.machines.flatMap((machine) =>
    [5432, 6777].map(async (port) =>
      openSession(encrypted(await site.rig.forward(machine, port)), login, { patience }),
    ),
  );
  const sessions = await Promise.all(opening);
  try {
    await work();
    await Promise.all(sessions.map(async ({ client }) => client.query('select 1')));
  } finally {
    for (const session of sessions) session.destroy();
  }
}

async function expectOnlyFormerTableGone(): Promise<void> {
  for (const tables of await site.onEach(async (machine) => machine.run('nft list tables')))
    expect(tables.match(/(?<=^table inet ).*/gm)?.toSorted()).toEqual(['own', `pgraft-${prefix}`]);
  const answers = await answersOf(site.rig, targetsOn(site.machines, [ownPort], operatorAddress));
  expect(answers.map(({ answer }) => answer)).toEqual(['silent', 'silent', 'silent']);
}

beforeAll(async () => {
  site = await Site.open({ hasEngine: true });
  const { reader } = site;
  await withRelease(reader.directory, release, async () => {
    buildCompanions(join(reader.directory, 'node_modules', 'pgraft-cluster'));
    await reader.type(formerBlock('Let `init` write the files'));
    copyFileSync(site.store.certificate, join(reader.directory, 'store-ca.pem'));
    reader.edit("region: 'eu-west-1'", "$&, certificate: 'store-ca.pem'");
    formerMain = reader.main;
    await site.onEach(prepareByHand);
    const [deploy = ''] = formerBlock('3. Deploy').split('\n');
    await reader.type(deploy);
    await site.beginWriting();
  });
  ensureImage();
  buildCompanions();
});
endAtFirstFailure(() => site);
afterAll(async () => site.close());

it('is taken over by provision and a deploy, while its ports stay open to the clients and closed to others', async () => {
  site.reader.edit(/hosts: .*\n/, `$&  firewall: ['${clientNetwork}'],\n`);
  await expectFirewallDuring(async () => {
    await expectSessionsToOutlast(async () => site.reader.typeAndAgree(`${program} provision`));
    // the deploy replaces the servers, which ends their sessions
    await site.reader.type(`${program} deploy`);
  });
  await site.expectWhole();
  await site.expectFirewalls();
  await expectOnlyFormerTableGone();
});

it("moves its data to disks, and the machines boot with those and with the team's own rule", async () => {
  await expectFirewallDuring(async () => site.reader.typeAndAgree(printed('guide/data-disk', 'Add a disk')));
  await site.expectWhole();
  const [reboot = '', cleanUp = ''] = printed('guide/data-disk', 'Move a running cluster').split('\n');
  await site.reader.type(reboot);
  await site.onEach(async ({ address }) => site.reader.type(cleanUp.replace(site.machine(1).address, address)));
  const devices = await site.onEach(async (one) => one.run('findmnt --noheadings --output SOURCE /var/lib/docker'));
  expect(devices).toEqual(['/dev/sdb', '/dev/sdb', '/dev/sdb']);
  await site.expectWhole();
  await site.expectFirewalls();
  await expectOnlyFormerTableGone();
});

it('replaces a dead machine without an edit of a firewall', async () => {
  await site.replaceFirstMachine();
  await site.expectFirewalls();
});

it('recovers from the loss of all machines with the code of 0.4.0, which names no networks', async () => {
  const { reader, application } = site;
  await application.load.end();
  const rows = 'select count(*) from writes';
  const count = async () => psql((command) => site.rig.asOperator(command), await site.url(), rows);
  const before = await count();
  expect(Number(before.stdout)).toBeGreaterThanOrEqual(application.load.acknowledged);
  await reader.type(`${program} backup`);
  await Machine.cutPower(site.machines);

  const machine = await site.install(5);
  site.machines = [machine];
  await prepareByHand(machine);
  for (const name of readdirSync(reader.directory).filter((entry) => /^\.pgraft$|^cdktf\.out$|\.tfstate/.test(entry)))
    rmSync(join(reader.directory, name), { recursive: true });
  reader.main = formerMain;
  reader.edit(/hosts: .*\n/, `hosts: { 1: '${machine.ssh}' },\n  restoreFrom: { to: 'latest' },\n`);
  const [deploy = ''] = formerBlock('If all machines are lost').replace('/media/safe', '$PWD').split('\n');
  expect(await reader.type(deploy)).toMatch(/warning: .*firewall/i);
  expect(await count()).toMatchObject({ status: 0, stdout: before.stdout });
  await site.expectFirewalls();
});
