/** Reads the values of --disk. Pure. */
import { isActive, machineName, type Machine } from '../../../cluster/hosts.js';
import { cut } from '../../lib/command-line.js';
import { UserError } from '../../lib/errors.js';

/** A device without an id is for each active machine that has none of its own. @returns by id @throws UserError */
export function chosenDisks(values: readonly string[], machines: readonly Machine[]): Map<number, string> {
  const chosen = new Map<number | undefined, string>();
  for (const value of values) {
    const refuse = (problem: string) => new UserError(`--disk ${JSON.stringify(cut(value))}: ${problem}`);
    const [, digits, device] = /^(?:(\d+)=)?(\/dev\/[\w./:+@-]+)$/.exec(value) ?? [];
    if (device === undefined || device.includes('..'))
      throw refuse('write a device such as /dev/sdb, or 2=/dev/sdb for only the machine with that id in hosts');
    const id = digits === undefined ? undefined : Number(digits);
    const machine = machines.find((one) => one.id === id);
    if (id !== undefined && machine === undefined)
      throw refuse(`hosts has no machine ${id}; its ids are ${machines.map((one) => one.id).join(', ')}`);
    if (machine !== undefined && !isActive(machine))
      throw refuse(`${machineName(machine)} is marked ${machine.state}, and gets no disk; leave it out`);
    if ((chosen.get(id) ?? device) !== device)
      throw refuse(`${chosen.get(id) ?? ''} is named too, and a machine gets one disk; leave out one of them`);
    chosen.set(id, device);
  }
  return new Map(
    machines.filter(isActive).flatMap(({ id }) => {
      const device = chosen.get(id) ?? chosen.get(undefined);
      return device === undefined ? [] : [[id, device] as const];
    }),
  );
}
