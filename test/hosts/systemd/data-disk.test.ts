/**
 * The disk's part of `provision`, on one machine with a real systemd and loop disks. Docker is played by a unit that
 * notes each of its starts in its data, so a start from a stale, partial or empty directory shows as a missing line.
 */
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { diskProbe, planDisk } from '../../../scripts/operations/provision/disk.js';
import { byDepth } from '../../support/depth.js';
import { mustRun } from '../../support/shell.js';
import { openRig, type Rig } from '../rig.js';
import { Machine } from './machine.js';

vi.setConfig({ testTimeout: 900_000, hookTimeout: 900_000 });

const disk = '/dev/sdb';
const data = '/var/lib/docker';
const units = '/etc/systemd/system';
const starts = `${data}/volumes/db/_data/starts`;

const playDocker = String.raw`
  cat >/usr/lib/systemd/system/docker.service <<'END'
[Unit]
Requires=docker.socket
After=docker.socket
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -c 'test -e /root/new || { echo start | tee -a ${starts} >>/root/starts; sync ${starts} /root/starts; }'
[Install]
WantedBy=multi-user.target
END
  printf '[Socket]\nListenStream=/run/docker.sock\n' >/usr/lib/systemd/system/docker.socket
  printf '#!/bin/sh\ncat /root/settings\n' | install /dev/stdin /usr/bin/docker
  systemctl --quiet enable docker.service

  # Before the command with the number in /run/left, these send the signal in /run/signal to the whole run.
  mkdir /root/bin
  install /dev/stdin /root/bin/counted <<'END'
#!/bin/bash
case "$1 $2" in show* | *is-enabled) ;; *)
  left=$(($(</run/left) - 1)); echo $left >/run/left
  ((left != 0)) || { echo "stopped before $0 $*"; kill -$(</run/signal) 0; } ;;
esac
PATH=/usr/sbin:/usr/bin exec $(basename $0) "$@"
END
  for name in systemctl mkfs.ext4 mv mount umount cp e2label rm; do ln -s counted /root/bin/$name; done`;

const reset = `
  systemctl --quiet stop docker-disk.service 2>/dev/null || true
  systemctl --quiet stop docker.socket docker.service
  umount --quiet --recursive ${data} /mnt || true
  rm -rf ${units}/{docker.s*.d,var-lib-docker.mount*,docker-disk.service*,*.wants/docker-disk.service}
  rm -rf ${data} ${data}.old /dev/disk /root/new /etc/fstab
  blkdiscard --force ${disk} 2>/dev/null
  mkdir -p ${data}/volumes/db/_data
  echo row | install -m 600 -o 999 /dev/stdin ${data}/volumes/db/_data/rows
  touch ${starts}; : >/root/starts
  echo 'false overlay2 ${data}' >/root/settings
  systemctl --quiet unmask --runtime docker.socket docker.service
  systemctl daemon-reload; systemctl reset-failed; systemctl start docker.service
  sync --file-system /`;

let rig: Rig;
let machine: Machine;

const plan = async (device: string | undefined) => planDisk(await machine.run(diskProbe(device)), device);
const scriptFor = async (device: string | undefined) => (await plan(device)).steps?.[0]?.script ?? '';
const provision = async (device: string | undefined) => machine.run(await scriptFor(device));
const startCount = async () => machine.run('wc -l </root/starts');
const source = async () => machine.run(`findmnt --noheadings --output SOURCE --mountpoint ${data} || true`);
const fingerprint = async () => machine.run(`head -c 2M ${disk} | cksum; find ${units} | sort; cat /root/starts`);

/** Runs the plan's step, and sends it `signal` before its `count`th change. @returns where; undefined if it had ended */
async function stopAt(count: number, signal = 'KILL'): Promise<string | undefined> {
  const output = await machine.run(
    `echo ${count} >/run/left; echo ${signal} >/run/signal
     PATH=/root/bin:$PATH setsid --fork --wait bash -c "$(cat)" 2>&1 || true`,
    await scriptFor(disk),
  );
  return /stopped before .*/.exec(output)?.[0];
}

/** The copy is on the disk, and Docker is masked. */
async function leaveUnfinishedCopy(): Promise<void> {
  expect(await stopAt(14)).toContain('e2label');
}

async function expectWhole(where?: string): Promise<void> {
  const state = `systemctl is-active docker.service; cmp /root/starts ${starts}; stat -c '%s %a %u' ${data}/volumes/db/_data/rows`;
  expect(await machine.run(`set +e; (${state}) 2>&1; true`), where).toBe('active\n4 600 999');
}

async function expectMoved(where?: string): Promise<void> {
  await expectWhole(where);
  expect(await source(), where).toBe(disk);
  expect(await machine.run(`cat ${data}.old/volumes/db/_data/rows`), where).toBe('row');
  expect(await plan(disk), where).toEqual({ warnings: [expect.stringContaining(`${data}.old`)] });
}

async function expectRefused(cause: string, device = disk): Promise<void> {
  const before = await fingerprint();
  expect(await plan(device)).toEqual({ refusals: [expect.stringContaining(cause)] });
  expect(await fingerprint()).toBe(before);
}

beforeAll(async () => {
  rig = await openRig(0);
  machine = new Machine(1, rig);
  await machine.install();
  await machine.addDisk(400);
  await machine.run(playDocker);
});
beforeEach(async () => {
  await machine.run(reset);
});
afterAll(async () => {
  await machine.remove();
  await rig.close();
});

describe('a move', () => {
  it('follows a link, keeps and names the old directory, is not repeated, and does not pass for another disk', async () => {
    const link = '/dev/disk/by-id/virtio-data';
    await machine.run(`mkdir -p /dev/disk/by-id; ln -s ../../sdb ${link}`);
    expect((await plan(link)).steps?.[0]?.title).toContain(`Format ${link} (${disk}, 400.0 MiB, empty)`);
    const script = await scriptFor(link);
    expect(await machine.run(script)).toContain(`kept as ${data}.old`);
    await expectMoved();
    const count = await startCount();
    await machine.run(script);
    expect(await startCount()).toBe(count);
    await expectRefused(`is mounted from ${disk} already, and is not moved to /dev/sdc`, '/dev/sdc');
  });

  it('leaves no old directory if Docker has no image, container or volume', async () => {
    await machine.run(`touch /root/new; rm -r ${data}/volumes/db; touch ${data}/volumes/metadata.db`);
    await provision(disk);
    expect(await plan(disk)).toEqual({ warnings: [] });
    expect(await machine.run(`ls ${data}/volumes`)).toBe('metadata.db');
  });

  it('is finished by a second run after a kill before each of its changes', async () => {
    let count = 0;
    for (let where; (where = await stopAt(++count)) !== undefined; await machine.run(reset)) {
      await provision(disk);
      await expectMoved(where);
    }
    expect(count).toBeGreaterThan(25);
  });

  it('leaves Docker a whole directory after a power cut, and is then finished', async () => {
    // from the copy to the first drop-in, around the point of no return
    const [first, last] = byDepth({ small: [13, 18], full: [1, 28] });
    for (let count = first; count <= last; count++) {
      const where = await stopAt(count);
      expect(where).toBeDefined();
      await Machine.cutPower([machine]);
      await machine.powerOn();
      await expectWhole(where);
      await provision(disk);
      await expectMoved(where);
      await machine.run(reset);
    }
  });

  it('goes on after a hangup and without a reader, and starts Docker again when it is terminated', async () => {
    expect(await stopAt(12, 'TERM')).toContain('cp');
    await expectWhole();
    expect(await source()).toBe('');
    await machine.run(`bash -c "$(cat)" 2>&1 | true`, await scriptFor(disk));
    await expectMoved();
    await machine.run(reset);
    expect(await stopAt(12, 'HUP')).toContain('cp');
    await expectMoved();
  });

  it("counts as done after the script of 0.4.0's guide", async () => {
    const { stdout: page } = await mustRun('git', ['show', '242d6835:docs/guide/data-disk.md']);
    await machine.run(
      `echo '${data} false overlay2' >/root/settings; sh -s ${disk}`,
      /```sh\n(.*?)```/s.exec(page)?.[1],
    );
    await expectMoved();
  });

  it('that was killed gets its Docker back from a run that names no disk', async () => {
    await leaveUnfinishedCopy();
    await provision(undefined);
    await expectWhole();
    expect(await plan(undefined)).toEqual({ warnings: [] });
  });
});

describe('nothing is formatted', () => {
  /** An empty GPT of which only the backup at the end is left. */
  const gptBackup = String.raw`perl -e '
    sub crc { my $c = 0xffffffff; for (unpack "C*", shift) { $c ^= $_; $c = $c >> 1 ^ ($c & 1) * 0xedb88320 for 1 .. 8 } $c ^ 0xffffffff }
    my $last = 400 * 2048 - 1;
    my $header = pack "a8 V4 Q4 a16 Q V3", "EFI PART", 0x10000, 92, 0, 0, $last, 1, 34, $last - 33, "x" x 16, $last - 32, 128, 128, crc("\0" x 16384);
    substr($header, 16, 4) = pack "V", crc($header);
    open my $disk, "+<", "${disk}"; seek $disk, $last * 512, 0; print $disk $header'`;

  it.each([
    ['a file system', `mkfs.ext4 -q ${disk}`, 'signature of ext4'],
    ["another machine's unfinished copy", `mkfs.ext4 -q -L docker-copying ${disk}`, 'signature of ext4'],
    ['swap', `mkswap --quiet ${disk}`, 'signature of swap'],
    ['the backup of a partition table', gptBackup, 'signature of gpt'],
    ['too little room', `fallocate --length 200M ${data}/large`, 'has 400 MiB, but'],
    ['another data root', "echo 'false overlay2 /srv/docker' >/root/settings", 'in /srv/docker'],
    ['live-restore', `echo 'true overlay2 ${data}' >/root/settings`, 'live-restore'],
    ['another storage driver', `echo 'false btrfs ${data}' >/root/settings`, 'driver btrfs'],
    ['a Docker that does not answer', 'rm /root/settings', 'does not say'],
    ['a missing disk of fstab', `echo 'UUID=1 ${data}/ ext4 nofail' >/etc/fstab`, 'is not mounted'],
    ['a mount for the volumes', `echo 'UUID=1 ${data}/volumes ext4 nofail' >/etc/fstab`, 'would hide'],
    ['an earlier old directory', `mkdir ${data}.old`, 'earlier move'],
  ])('with %s, even if that came after the plan', async (_, change, cause) => {
    const script = await scriptFor(disk);
    await machine.run(change);
    const before = await fingerprint();
    await expectRefused(cause);
    await expect(machine.run(script)).rejects.toThrow(new RegExp(`\\n.*${cause}[^\\n]*\\s*$`));
    expect(await fingerprint()).toBe(before);
  });

  it('that is no disk, or that a program holds', async () => {
    await expectRefused('is no disk', '/dev/null');
    const hold = `perl -MFcntl -e 'sysopen(my $disk, "${disk}", O_RDONLY | O_EXCL); system @ARGV' bash -c "$(cat)"`;
    expect(await machine.run(hold, diskProbe(disk))).toContain(`refusal=${disk} is in use`);
  });

  it('that has a partition which only the kernel still knows', async () => {
    const table = String.raw`perl -e 'print "\0" x 446, pack("x4 C x3 V2 x48 n", 0x83, 2048, 2048, 0x55aa)'`;
    await machine.run(`${table} >${disk}; partx --add ${disk}; head -c 512 /dev/zero >${disk}`);
    try {
      await expectRefused('has partitions');
    } finally {
      await machine.run(`partx --delete --nr 1 ${disk}`);
    }
  });

  it('that has another size than the plan has shown', async () => {
    const script = (await scriptFor(disk)).replace(/'\d+'$/, '1000');
    await expect(machine.run(script)).rejects.toThrow(/\n\/dev\/sdb is not the disk that the plan has shown/);
    expect(await machine.run(`wipefs ${disk}`)).toBe('');
  });

  it.each(['dd', 'wipefs'])('if %s fails on the disk', async (program) => {
    const output = await machine.run(`${program}() { return 1; }; export -f ${program}; ${diskProbe(disk)}`);
    expect(planDisk(output, disk)).toEqual({ refusals: [expect.stringContaining('cannot be read')] });
  });

  it('that is an unfinished copy on which somebody has worked', async () => {
    await leaveUnfinishedCopy();
    expect((await plan(disk)).steps?.[0]?.title).toContain('unfinished copy');
    await machine.run(`mount ${disk} /mnt; echo row >/mnt/new; umount /mnt`);
    await expectRefused('is not empty');
  });

  it('on which Docker has run, even when its units are gone', async () => {
    await provision(disk);
    await machine.run(`systemctl stop docker.socket docker.service; umount ${data}; e2label ${disk} docker-copying
      rm -r ${units}/docker.s*.d ${units}/var-lib-docker.mount ${data}.old; systemctl daemon-reload`);
    await expectRefused('is not empty');
  });

  it('in place of a missing disk, until that disk is given up as the guide says', async () => {
    await provision(disk);
    await machine.run(`systemctl stop docker.socket docker.service; umount ${data}; blkdiscard -f ${disk} 2>&1`);
    await expectRefused('is not mounted');
    await machine.run(`rm -r ${units}/docker.s*.d/disk.conf ${units}/var-lib-docker.mount ${data}.old
      touch /root/new; systemctl daemon-reload`);
    await provision(disk);
    expect(await source()).toBe(disk);
  });

  it('that the user has mounted: it only gets the units, once fstab lists it', async () => {
    await machine.run(`mkfs.ext4 -q ${disk}; mount ${disk} ${data}; echo row >${data}/own`);
    await expectRefused('add it to /etc/fstab');
    await machine.run(`echo '${disk} ${data} ext4 nofail' >/etc/fstab`);
    const count = await startCount();
    await provision(disk);
    expect(await plan(disk)).toEqual({ warnings: [] });
    expect([await machine.run(`cat ${data}/own`), await startCount()]).toEqual(['row', count]);
    await machine.run(`systemctl stop docker.socket docker.service; umount ${data}; rm /etc/fstab`);
    await expect(machine.run('systemctl daemon-reload; systemctl start docker.service')).rejects.toThrow(/assert/i);
  });
});
