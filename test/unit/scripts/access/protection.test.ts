import { describe, expect, it } from 'vitest';
import { protectedPorts, readProtection, refuseWhileProtected } from '../../../../scripts/access/protection.js';
import { dockerAnswering } from '../fakes.js';
import type { Docker } from '../../../../scripts/access/docker.js';

/** A docker whose `ps` prints `rows`, or fails with `stderr`. */
function listing(rows: readonly string[], stderr = ''): Docker {
  return dockerAnswering(() => ({ exitCode: stderr === '' ? 0 : 1, stderr, stdout: rows.join('\n') }));
}

describe('the protection of a cluster', () => {
  it('has every volume once, whether its holder runs or not', async () => {
    const rows = [
      'c\tid\tshop\tshop-replica1-data\t5432,7001\texited',
      'a\tid\tshop\tshop-primary-data\t5432,7001\trunning',
      'b\tid\tshop\tshop-primary-data\t5432,7001\trunning',
    ];
    const { held, holders } = await readProtection('shop', listing(rows));
    expect(held).toEqual(['shop-primary-data', 'shop-replica1-data']);
    expect(holders.map(({ running }) => running)).toEqual([false, true, true]);
  });

  it('is not taken for absent when Docker does not answer', async () => {
    const away = listing([], 'Cannot connect to the Docker daemon');
    await expect(readProtection('shop', away)).rejects.toThrow('Docker does not answer');
  });

  it('claims the ports of all its holders', async () => {
    const rows = [
      'a\tid\tshop\tv\t5432,7001\trunning',
      'b\tid\tshop\tv\t5440,7001\trunning',
      'c\tid\taudit\tw\t6000\texited',
    ];
    expect(Object.fromEntries(await protectedPorts(listing(rows)))).toEqual({
      shop: [5432, 7001, 5440],
      audit: [6000],
    });
  });
});

describe('a destroy', () => {
  const holder = 'a\tid\tshop\tshop-primary-data\t5432\texited';
  const destroy = async (protectData: boolean, rows: readonly string[]) =>
    refuseWhileProtected({ prefix: 'shop', protectData }, listing(rows));

  it('is refused while protectData is set', async () => {
    await expect(destroy(true, [holder])).rejects.toThrow('set it to false, deploy that, then destroy again');
  });

  it('names the way out for a cluster that can no longer be deployed', async () => {
    await expect(destroy(true, [holder])).rejects.toThrow(/by hand: docker rm --force .*pgraft.protects=shop/);
  });

  it('is refused until a deploy has turned it off', async () => {
    await expect(destroy(false, [holder])).rejects.toThrow('until a deploy has turned protectData off');
  });

  it.each([true, false])('goes ahead when there is nothing to protect (protectData: %s)', async (protectData) => {
    await expect(destroy(protectData, [])).resolves.toBeUndefined();
  });
});
