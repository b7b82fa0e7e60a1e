import { beforeAll, describe, expect, it } from 'vitest';
import { ensureImage } from '../../support/image.js';
import { run } from '../../support/shell.js';

let image: string;
beforeAll(() => {
  image = ensureImage();
});

/** Segments of 1 MB, filled with the letter in `name`. The page header has the number of the segment. */
const prepare = `
  cd /tmp && mkdir kept wal
  segment() { # <directory> <timeline> <number> <letter> <number that its page is of>
    path="$1/$(printf '%08X%08X%08X' "$2" 0 "$3")"
    head -c 1048576 /dev/zero | tr '\\0' "$4" >"$path"
    printf "\\\\0\\\\0\\\\0\\\\0\\\\0\\\\0\\\\0\\\\0\\\\0\\\\0\\\\x$(printf '%02x' "$(($5 * 16))")\\\\0\\\\0\\\\0\\\\0\\\\0" |
      dd of="$path" conv=notrunc status=none
  }
  both() { segment kept "$@"; ln "kept/$(printf '%08X%08X%08X' "$1" 0 "$2")" wal; }`;

/** The files in pg_wal: their names, without the zeros before the segment number, and the letters in them. */
const show = `
  for path in wal/*; do
    name="\${path##*/}"
    letters="$(tail -c +17 "$path" | tr -d '\\0' | fold -w 1 | sort -u | tr -d '\\n')"
    printf '%s-%s=%s%s ' "\${name%????????????????}" "\${name#??????????????????????}" "$letters" "$(tail -c +17 "$path" | tr -d '\\0' | wc -c)"
  done`;

async function ownWal(segments: string, args: string): Promise<{ status: number; output: string }> {
  const script = `set -e; ${prepare}\n${segments}\npgraft-own-wal kept wal 1048576 ${args}; ${show}`;
  const ended = await run('docker', ['run', '--rm', '--network', 'none', '--entrypoint', 'bash', image, '-c', script]);
  return { status: ended.status, output: ended.output.trim() };
}

const whole = 1_048_576 - 16;

describe('pgraft-own-wal, after a rewind', () => {
  it('puts back the segments from where replay begins to the fork, and cuts the last one there', async () => {
    const segments = `
      segment kept 1 2 a 2; segment kept 1 3 b 3; segment wal 1 4 c 4; ln wal/*4 kept; segment kept 1 5 d 5`;
    const { status, output } = await ownWal(segments, '0/300028 0/500020 1 2');
    expect(status, output).toBe(0);
    expect(output).toContain(`00000001-03=b${whole} 00000001-04=c${whole} 00000001-05=d16`);
    expect(output).not.toContain('00000001-02');
  });

  it('makes another one the next that is received', async () => {
    const { output } = await ownWal('segment kept 1 3 b 3; segment kept 1 9 e 1', '0/300028 0/300100 1 2');
    expect(output).toBe(`00000001-03=b${0x100 - 16} 00000002-04=e${whole}`);
  });

  it('uses none whose page would be in its right place, and so be taken for WAL', async () => {
    const { output } = await ownWal('segment kept 1 3 b 3; segment kept 1 4 c 4', '0/300028 0/300100 1 2');
    expect(output).toBe(`00000001-03=b${0x100 - 16}`);
  });

  it('has the segment of the fork from a timeline that was begun there, where that has taken its place', async () => {
    const { output } = await ownWal('segment kept 1 3 b 3; segment kept 2 4 c 4', '0/300028 0/400020 1 2');
    expect(output).toBe(`00000001-03=b${whole} 00000001-04=c16`);
  });

  it('does not mix that up with a timeline of the primary that has the same number', async () => {
    const { output } = await ownWal('segment kept 1 4 c 4; segment kept 2 4 d 4', '0/400010 0/400020 1 2');
    expect(output).toBe(`00000001-04=c16 00000002-05=d${whole}`);
  });

  it('R27: leaves that segment one name, and no abandoned timeline, though pg_rewind has kept those', async () => {
    const { output } = await ownWal('both 1 3 b 3; both 2 4 c 4', '0/300028 0/400020 1 3');
    expect(output).toBe(`00000001-03=b${whole} 00000001-04=c16`);
  });

  it('does not take a recycled file for the segment of the fork', async () => {
    const { status, output } = await ownWal('both 1 3 b 3; segment kept 2 4 c 1', '0/300028 0/400020 1 3');
    expect(status, output).toBe(1);
    expect(output).toContain('the WAL from 0/400000 on is gone');
  });

  it('fails when a segment in between is gone', async () => {
    const { status, output } = await ownWal('segment kept 1 3 b 3; segment kept 1 5 d 5', '0/300028 0/500020 1 2');
    expect(status, output).toBe(1);
    expect(output).toContain('the WAL from 0/400000 on is gone');
  });
});
