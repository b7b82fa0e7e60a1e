import { describe, expect, it } from 'vitest';
import type { Outcome } from '../../../../../scripts/lib/shell.js';
import { enforceSettings } from '../../../../../scripts/operations/members/enforce-settings.js';
import type { ServerFacts } from '../../../../../scripts/access/server-facts.js';
import { fakeLive } from '../../fake-cluster.js';
import { failed, ok, silentReport } from '../../fakes.js';
import { alterSystemFile, declare, entry, facts, reloadableFile, running } from '../server-facts.js';

const answer = (changes: Partial<ServerFacts>) => ok(JSON.stringify(facts(changes)));

/** One server, which gives `before` until it is restarted, and then `after`. @returns what was done to it */
async function enforce(postgresSettings: object, before: Outcome, after = before): Promise<string[]> {
  const done: string[] = [];
  const note = (what: string) => async () => Promise.resolve(void done.push(what));
  const { opened } = fakeLive(1, (text) => (text.includes('pgraft_set_config') ? [] : undefined));
  const docker: typeof opened.docker = {
    ...opened.docker,
    stop: note('stop'),
    start: note('start'),
    async exec(container, command, options) {
      if (command.includes('psql')) return done.includes('start') ? after : before;
      if (command.includes('lower')) done.push('lower');
      return opened.docker.exec(container, command, options);
    },
  };
  const tools = { live: { ...opened, docker }, report: silentReport() };
  await enforceSettings(declare({ nodes: 1, postgresSettings }), tools);
  return done;
}

describe('the end of a deploy', () => {
  const workMem = { work_mem: '8MB' };
  const sent = entry('work_mem', '8MB', reloadableFile);
  const name = 'timescaledb.max_background_workers';
  const pending = answer({
    running: { [name]: running('16', { pending: true }) },
    files: [entry(name, '32', reloadableFile, 'setting could not be applied')],
  });
  const held = { running: { max_prepared_transactions: running('10') } };

  it('leaves a server alone that has the declared settings, whatever else waits for a restart', async () => {
    const others = {
      hot_standby: running('off', { pending: true, source: 'command line' }),
      shared_buffers: running('16384', { pending: true }),
    };
    expect(await enforce(workMem, answer({ files: [sent], running: others }))).toEqual([]);
  });

  it('restarts a server for a setting of a library, and fails if that does not help', async () => {
    const applied = answer({ files: [entry(name, '32', reloadableFile)] });
    expect(await enforce({ [name]: 32 }, pending, applied)).toEqual(['stop', 'start']);
    await expect(enforce({ [name]: 32 }, pending)).rejects.toThrow(`was restarted, and still has the old ${name}`);
  });

  it('lowers a limit that an earlier deploy could not', async () => {
    expect(await enforce({}, answer(held), answer({}))).toEqual(['lower', 'stop', 'start']);
  });

  it.each([
    ['a prepared transaction', answer({ ...held, prepared: ["'x' in database app"] }), "('x' in database app)"],
    ['ALTER SYSTEM', answer({ files: [sent, entry('work_mem', '1MB', alterSystemFile)] }), 'ALTER SYSTEM RESET'],
    ['a setting that was not sent', answer({}), 'has not got the declared work_mem'],
    [
      'an error in another line',
      answer({ files: [{ ...sent, applied: false }, entry('', '', alterSystemFile, 'syntax error')] }),
      'postgresql.auto.conf: syntax error',
    ],
    ['a server that does not answer', failed('no socket'), 'is not known: no socket'],
  ])('fails for %s', async (_, given, cause) => {
    await expect(enforce(workMem, given)).rejects.toThrow(cause);
  });
});
