/**
 * Edits that the seed picks are made to a user's app. Each is reviewed by `plan --from`, deployed, and the two compared.
 * PGRAFT_TEST_EDITS names the kinds instead, such as `typo,undo,size+memory`.
 */
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { backupsVolume } from '../../../cluster/topology.js';
import type { Review } from '../../../scripts/plan/review.js';
import { byDepth } from '../../support/depth.js';
import { picker } from '../../support/lots.js';
import { OwnApp } from '../../support/own-app.js';
import { containerEvents } from '../../support/planned.js';
import { seed } from '../../support/seed.js';
import { run, type Ended } from '../../support/shell.js';
import { mismatches, type Course } from './compare.js';
import { codeOf, dealEdits, edits, parseEdits, withDatabases, type Design, type Edit, type Stock } from './edits.js';
import { fill, notInForce, observe, tamper } from './observe.js';

const named = process.env['PGRAFT_TEST_EDITS'];
const dealt = named
  ? parseEdits(named)
  : dealEdits(seed, byDepth({ small: 3, full: 78 }), { builds: byDepth({ small: false, full: true }) });

describe(`the review tells what the deploy does, with seed ${seed}:`, () => {
  let app: OwnApp;
  let ports: Stock['ports'];
  /** The code of the cluster that has the rows. */
  let current: Design;
  let isUnsettled = false;
  const occupant = createServer((socket) => socket.destroy());

  beforeAll(async () => {
    app = await OwnApp.open();
    const two = async () => [await app.takePorts(), await app.takePorts()];
    ports = { postgres: await two(), raft: await two(), pooler: await app.takePorts(), busy: await app.takePorts() };
    await once(occupant.listen(ports.busy, '127.0.0.1'), 'listening');
    const [prefix, [postgresPort = 0], [raftPort = 0]] = [`${app.prefix}-0`, ports.postgres, ports.raft];
    const props = { prefix, nodes: 1, postgresPort, raftPort, ...withDatabases({}, ['shop']) };
    current = { stack: 'platform', id: prefix, props };
  });
  afterAll(async () => {
    occupant.close();
    await (app as OwnApp | undefined)?.close();
  });

  /** The review of the code as it is written. */
  async function reviewed({ stack, removal }: Design): Promise<{ isPlanned: boolean; review: Ended }> {
    const file = join(app.directory, 'plan.json');
    rmSync(join(app.directory, 'cdktf.out', 'stacks', stack, 'tfplan'), { force: true });
    const planned = await app.terraform(
      'plan',
      '-input=false',
      '-out=tfplan',
      ...(removal === 'destroyed' ? ['-destroy'] : []),
    );
    // Terraform also saves a plan that it has stopped with an error
    writeFileSync(file, (await app.inStack(['show', '-json', 'tfplan'])).stdout);
    return { isPlanned: planned.status === 0, review: await app.command(['plan', '--from', 'plan.json', '--json']) };
  }

  /** Reviews and deploys `to`, and reports every mismatch without ending the test. */
  async function tryOut(title: string, to: Design, mustBeRefused = false) {
    const begun = performance.now();
    const from = current;
    const prefixes = [...new Set([from.props.prefix, to.props.prefix])];
    app.write(codeOf(to), { stack: to.stack });
    const [before, { isPlanned, review }] = await Promise.all([Promise.all(prefixes.map(observe)), reviewed(to)]);
    const reviews = review.status === 1 ? undefined : (JSON.parse(review.stdout) as Review[]);
    const [deploy, events] = await containerEvents(from.props, async () =>
      // the hooks know a destroy by Terraform's command line
      to.removal === 'destroyed'
        ? app.inStack(['destroy', '-auto-approve'])
        : app.inStack(['apply', '-input=false', 'tfplan']),
    );
    const courses = await Promise.all(
      prefixes.map(async (prefix, index): Promise<Course> => {
        const [was, after] = [before[index], await observe(prefix)];
        if (was === undefined) throw new Error(`${prefix} was not observed`);
        const ofServers = events.filter(
          ({ container }) => was.containers.has(container) || after.containers.has(container),
        );
        return { prefix, before: was, after, events: ofServers };
      }),
    );
    const succeeded = deploy.status === 0;
    const { after } = courses.at(-1) ?? {};
    const runs = to.removal === undefined && after?.primary !== undefined;
    const found = [
      ...mismatches({ from, to, isUnsettled, mustBeRefused, reviews, reviewStatus: review.status, succeeded, courses }),
      ...(isPlanned && reviews === undefined ? [`there is no review: ${review.output}`] : []),
      ...(succeeded && runs ? await notInForce(to.props, after) : []),
    ];
    const said = reviews?.map(({ level, outcome }) => `${level}, ${outcome}`).join(' + ') ?? 'no plan';
    const took = ((performance.now() - begun) / 1000).toFixed(0);
    console.info(
      `${title}: said ${said}; ${succeeded ? 'succeeded' : 'failed'}; ${found.length} mismatches; ${took} s`,
    );
    const story = [
      codeOf(from),
      codeOf(to),
      reviews?.flatMap((one) => [one.verdict, ...one.cares, ...one.remarks, ...one.unknown]),
      deploy.output.slice(-3_000),
    ];
    expect.soft(found, [title, ...story.flat()].join('\n')).toEqual([]);
    if (to.stack === from.stack) isUnsettled = !succeeded;
    if (succeeded && runs) {
      current = to;
      await fill(after.primary, to.props);
    }
    return courses.map((course) => course.after);
  }

  it('a first deploy', async () => {
    await tryOut('first deploy', current);
  });

  it('plan without --from plans this app by itself', async () => {
    const { status, stdout, output } = await app.command(['plan'], current.props.prefix);
    expect(status, output).toBe(0);
    expect(stdout).toContain('**No change**');
  });

  it.each(dealt.map((kinds, index) => [`${index + 1}. ${kinds.join('+')}`, kinds, index + 1] as const))(
    '%s',
    async (title, kinds, number) => {
      const stock = { pick: picker(`${seed} edit ${number}`), name: `${app.prefix}-${number}`, ports };
      const chosen: Edit[] = kinds.map((kind) => edits[kind]);
      const from = current;
      const to = chosen.reduce((design, { make }) => make(design, stock), from);
      if (chosen.some(({ tampers }) => tampers) && from.props.roles !== undefined) await tamper(from.props);
      const [old] = await tryOut(
        title,
        to,
        chosen.some(({ isRefused }) => isRefused?.(from, to)),
      );
      if (current !== from || old?.primary !== undefined) return;
      // The servers are gone. Their code comes back if their volumes are left, or if there is no other.
      if (old?.volumes.size === 0 && to.removal === undefined) current = to;
      // a deleted line marks no archive as destroyed, and the cluster would not begin empty beside it
      if (old?.volumes.size === 0)
        await run('docker', ['volume', 'rm', '--force', backupsVolume(current.props.prefix)]);
      await tryOut(`${title}, and ${current === to ? 'again' : 'back'}`, current);
    },
    15 * 60_000,
  );
});
