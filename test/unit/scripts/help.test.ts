/** The help, through the launcher. These tests need neither Docker nor any set-up. */
import { describe, expect, it } from 'vitest';
import { commands } from '../../../base/commands.mjs';
import { usage } from '../../../scripts/lib/cluster-flags.mjs';
import { run } from './run-program.js';

describe('the help', () => {
  it.each(['--help', '-h', 'help', 'help help', 'help --docker'])('is printed by %s', async (line) => {
    expect(await run('pgraft_cluster', line.split(' '))).toEqual({ status: 0, output: `${usage}\n` });
  });

  it('has each command once, under a heading', () => {
    const groups = usage.split('\n\n').filter((paragraph) => /^[A-Z].*:\n/.test(paragraph));
    const listed = groups.flatMap((group) => [...group.matchAll(/^ {2}([a-z][a-z-]*) {2}/gm)].map(([, name]) => name));
    expect(listed).toEqual(Object.keys(commands));
  });

  it('names the form with --docker only after the commands', () => {
    expect(usage).toMatch(/^Usage: npx --no-install pgraft-cluster <command>/);
    expect(usage.indexOf('pgraft_cluster --docker')).toBeGreaterThan(usage.indexOf(commands.adopt));
  });

  it.each([
    ['status', '--short'],
    ['start', 'In your own stack'],
    ['psql', 'psql arguments'],
    ['url', 'balancer'],
    ['init', 'where the package is installed: npx --no-install pgraft-cluster init --name'],
  ])('explains one command with help %s', async (name, says) => {
    const { status, output } = await run('pgraft_cluster', ['help', name]);
    expect(status, output).toBe(0);
    expect(output).toMatch(new RegExp(`^Usage: .*${name}`));
    expect(output).toContain(says);
  });
});
