/** The setting patchDate. It names an edit, and no snapshot of Debian: a build installs what the mirror has then. Pure. */
import * as z from 'zod';

const form = 'write a day such as 2027-01-05, or 2027-01-05.2 for the second edit of that day';

export const patchDate = z
  .string({ error: `not text; ${form}` })
  .refine((text) => z.iso.date().safeParse(text.replace(/\.[1-9]\d{0,3}$/, '')).success, { error: `no date; ${form}` });

/** A value that comes after `current`. An earlier value would bring back the images that were built for it. */
export function nextPatchDate(current: string | undefined, now: Date): string {
  const today = now.toISOString().slice(0, 10);
  const [day = '', edit = '1'] = (current ?? '').split('.');
  return day < today ? today : `${day}.${Number(edit) + 1}`;
}
