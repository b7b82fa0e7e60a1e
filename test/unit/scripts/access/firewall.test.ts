/** test/hosts/ports-program.test.ts tries what the rules do. */
import { describe, expect, it, vi } from 'vitest';
import type { Admission } from '../../../../cluster/firewall.js';
import { Engine } from '../../../../scripts/access/engine.js';
import { admissionIn, rulesText } from '../../../../scripts/access/firewall-rules.js';
import { readFirewall, setRules } from '../../../../scripts/access/firewall.js';
import type { Outcome } from '../../../../scripts/lib/shell.js';

const admission: Admission = {
  networks: ['10.0.1.0/24', 'fd00::/8'],
  machinePorts: [7001],
  machines: ['10.0.0.1'],
  clientPorts: [5432],
};

function answering(outcome: Partial<Outcome>): Engine {
  const shell = async () => Promise.resolve({ ok: true, stdout: '', problem: '', ...outcome });
  return new Engine('machine 1', { run: vi.fn(), spawn: vi.fn(), connect: vi.fn(), shell });
}

describe('the text of the rules', () => {
  it('tells its admission, which gives the same text again', () => {
    const text = rulesText(admission);
    const read = admissionIn(text);
    expect(read).toEqual(admission);
    expect(read && rulesText(read)).toBe(text);
  });

  it.each(['', '# admission {"machines":', '# admission {"machines":[]}'])('tells no admission if it is %j', (text) => {
    expect(admissionIn(text)).toBeUndefined();
  });

  it('has no empty set, which nft would refuse', () => {
    expect(rulesText({ machines: [], networks: [], clientPorts: [], machinePorts: [] })).not.toMatch(/\{\s*\}/);
  });

  it('takes nothing but an address for a network', () => {
    expect(() => rulesText({ ...admission, networks: ['example.org'] })).toThrow('networks');
  });
});

describe('the state of the firewall', () => {
  it.each([
    [{ ok: false, problem: 'ssh took longer than 10000 ms' }, 'ssh took longer'],
    [{ stdout: 'pgraft-ports: the program nft is missing\nstatus=1\n' }, '(pgraft-ports: the program nft is missing)'],
    [{ stdout: 'env: ‘sudo’: No such file or directory\nstatus=127\n' }, 'must be in the group docker'],
    [{ stdout: '' }, 'has failed without a message'],
  ])('is unknown after %j, and setting rules fails', async (outcome, cause) => {
    const problem = expect.stringContaining(cause) as string;
    expect(await readFirewall(answering(outcome), 'shop')).toEqual({ kind: 'unknown', problem });
    await expect(setRules(answering(outcome), 'shop', admission)).rejects.toThrow(cause);
  });

  it("is read in spite of sudo's warnings", async () => {
    const stored = rulesText(admission).replaceAll(/^/gm, 'stored=');
    const stdout = `sudo: unable to resolve host db1\nin-force=yes\nwatched=yes\ndocker-rules=gone\n${stored}\nstatus=0\n`;
    expect(await readFirewall(answering({ stdout }), 'shop')).toEqual({
      kind: 'installed',
      admission,
      isInForce: true,
      isWatched: true,
      hasFormerTable: false,
      lacksDockerRules: true,
    });
  });
});
