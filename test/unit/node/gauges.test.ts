import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { issued } from '../../support/certificates.js';
import { NodeShell } from './node-shell.js';
import { succeeds } from './succeeds.js';

const file = 'dev/shm/pgraft-node.gauges';

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
  node.wholeNode();
  node.write(file, 'outdated');
});
afterEach(() => {
  node.dispose();
});

describe('the gauges', () => {
  it("have the bytes of the data's disk that PostgreSQL may use, and its size", () => {
    // some free blocks are root's
    node.program(
      'stat',
      `[[ $4 == */var/lib/postgresql/17 ]] && sed 's/%a/10/; s/%f/60/; s/%b/1000/; s/%S/4096/' <<<"$3"`,
    );
    succeeds(node.call('write_gauges'));
    expect(node.read(file).trim()).toBe('40960 4096000 0 0 0');
  });

  it('are gone when the disk cannot be asked', () => {
    node.program('stat', 'exit 1');
    succeeds(node.call('write_gauges || true'));
    expect(node.has(file)).toBe(false);
  });

  it('follow the certificate when it is renewed, damaged or removed', async () => {
    const [first, second] = [Date.UTC(2030, 0, 1), Date.UTC(2031, 0, 1)];
    const pems = await Promise.all([first, second].map(async (now) => issued({ now })));
    const [old = '', renewed = ''] = pems.map(({ certificate, authority }) => certificate + authority);
    const rounds = `mkdir -p "$configuration_dir"
      for pem; do printf %s "$pem" >"$certificate_file"; write_gauges; cut -d' ' -f3,4 "$gauges_file"; done`;
    const validity = (now: number) => `${now / 1000 - 3_600} ${now / 1000 + 730 * 86_400}`;
    const { stdout } = succeeds(node.call(rounds, [old, old, renewed, 'damaged', renewed, '']));
    const expected = [validity(first), validity(first), validity(second), '0 0', validity(second), '0 0'];
    expect(stdout.trim().split('\n')).toEqual(expected);
  });
});
