/** The command line with which a user repeats a promotion. Pure. */
import { commandName } from '../../../base/commands.mjs';
import { exactTime } from '../backups/recovery-target.js';

export interface Forced {
  /** Seconds since 1970, with all digits. @default - the end of the archive */
  readonly time?: string | undefined;
  readonly allowPartial: boolean;
  /** The source is to stop. @default false */
  readonly fence?: boolean;
}

/** Advice gets pasted, so an option that it leaves out would be lost. */
export function promoteCommand({ force, time, allowPartial, fence }: Forced & { readonly force: boolean }): string {
  return commandName(
    'promote',
    ...(force ? ['--force'] : []),
    ...(time === undefined ? [] : ['--to', `'${timeText(time)}'`]),
    ...(allowPartial ? ['--allow-partial'] : []),
    ...(fence === true ? ['--fence'] : []),
  );
}

/** With all digits, because a promotion that has begun refuses any other time. */
function timeText(time: string): string {
  const [seconds, fraction = ''] = time.split('.');
  const at = Number(seconds) * 1000 + Number(fraction.slice(0, 3).padEnd(3, '0'));
  return exactTime({ kind: 'time', at, microseconds: fraction.slice(3) });
}
