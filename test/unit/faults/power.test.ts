/** Only with a mocked machine: a guard that failed on a real folder would stop the disk that this test runs on. */
import { describe, expect, it, vi } from 'vitest';
import { cutPower, type Machine } from '../../faults/power.js';

const first = { volume: 'first', descriptor: 101 };
const second = { volume: 'second', descriptor: 102 };

/** Has loop device 1 below the first volume and 2 below the second. */
function machineWith(changes: Partial<Machine> = {}) {
  const numberOf = (volume: string) => (volume === 'first' ? 1 : 2);
  const machine: Machine = {
    ownDisk: (volume) => ({ device: `/dev/loop${numberOf(volume)}`, file: `/disks/${numberOf(volume)}` }),
    idOfDevice: (device) => device.replace('/dev/loop', '7:'),
    idBelow: (descriptor) => `7:${descriptor - 100}`,
    backingFile: (id) => id.replace('7:', '/disks/'),
    shutDown: () => undefined,
    ...changes,
  };
  return { ...machine, shutDown: vi.fn() };
}

describe('a power cut', () => {
  it('shuts down the file systems of its own loop devices, in one call', () => {
    const machine = machineWith();
    cutPower([first, second], machine);
    expect(machine.shutDown.mock.calls).toEqual([[[101, 102]]]);
  });

  it.each<[string, Partial<Machine>, string]>([
    ['a disk that another process has made', { ownDisk: () => undefined }, 'this process has made no disk for it'],
    ["a folder of the machine's disk", { idBelow: () => '254:0' }, 'it is on device 254:0, which is no loop device'],
    ['a disk whose major begins with 7', { idBelow: () => '71:1', idOfDevice: () => '71:1' }, 'no loop device'],
    ['another loop device', { idBelow: () => '7:9' }, 'it is on device 7:9, not on /dev/loop1'],
    ['a device that was detached', { backingFile: () => undefined }, '/dev/loop1 is backed by no file'],
    ['a device that has another file now', { backingFile: () => '/other' }, 'is backed by /other, not by /disks/1'],
    ['a device whose file was deleted', { backingFile: () => '/disks/1 (deleted)' }, 'not by /disks/1'],
  ])('refuses %s', (_, changes, why) => {
    const machine = machineWith(changes);
    expect(() => {
      cutPower([first], machine);
    }).toThrow(why);
    expect(machine.shutDown).not.toHaveBeenCalled();
  });

  it('touches no disk if one of several is not its own', () => {
    const machine = machineWith({ idBelow: () => '7:1' });
    expect(() => {
      cutPower([first, second], machine);
    }).toThrow('the power of second is not cut');
    expect(machine.shutDown).not.toHaveBeenCalled();
  });
});
