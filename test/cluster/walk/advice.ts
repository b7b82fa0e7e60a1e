/** Does what the commands advise, as a user without the manual would. */
import { expect } from 'vitest';
import { adviceIn } from '../../support/cancelled/advice.js';
import { eventually } from '../../support/eventually.js';
import type { SiteName } from '../sites/two-sites.js';
import type { Team, Typing } from './team.js';

const deadline = 150_000;
/** One may remove a lock, and one adopt. */
const mostRounds = 3;
/** Within a sentence. Its arguments are flags and servers. */
const repair =
  /npx pgraft-cluster ((?:start|deploy|follow|recover|reinit|backup)\b(?: (?:--[a-z-]+|\S*(?:primary|replica\d)))*)/;

/** Waits for the status to be healthy, without any help. */
export async function awaitHealth(team: Team, site: SiteName): Promise<void> {
  const status = async () => team.type('status', { site });
  await eventually(`${site} to be healthy`, status, ({ status }) => status === 0, deadline);
}

/** The status must be unhealthy, and the commands that it names must end that. */
export async function repairAsAdvised(team: Team, site = team.model.serving): Promise<void> {
  const env = site === team.model.serving ? {} : team.keys;
  const status = async () => team.type('status', { site });
  let { output } = await eventually(`advice for ${site}`, status, hasAdvice, deadline);
  for (let round = 1; ; round += 1) {
    const typed = await team.type(repair.exec(output)?.[1] ?? '', { site, env });
    if (typed.status === 0) return;
    expect(hasAdvice(typed) && round < mostRounds, `the advice leads nowhere:\n${typed.output.slice(-3_000)}`).toBe(
      true,
    );
    ({ output } = typed);
  }
}

/** Runs a deploy, and the commands that it prints if it fails, until it succeeds. */
export async function deployAsAdvised(team: Team, words: string, how: Typing = {}): Promise<void> {
  for (let round = 1; ; round += 1) {
    const { status, output } = await team.type(words, how);
    if (status === 0) return;
    const lines = adviceIn(output, how.site ?? team.model.serving);
    expect(lines.length > 0 && round < mostRounds, `the advice leads nowhere:\n${output.slice(-3_000)}`).toBe(true);
    for (const line of lines) {
      const ended = await team.run(line, how);
      // that only prepares the stack's directory, whatever its verdict
      if (!line.includes(' plan --state-only')) expect(ended.status, `${line}\n${ended.output}`).toBe(0);
    }
  }
}

function hasAdvice({ status, output }: { readonly status: number; readonly output: string }): boolean {
  return status === 1 && repair.test(output);
}
