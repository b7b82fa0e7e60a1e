/** The setting `allowFrom`, of the cluster and of a role. Pure. */
import * as z from 'zod';
import { rangeMistake } from '../address-ranges.js';

export const addressRange = z
  .string({ error: 'not text; write one such as "10.1.0.0/16"' })
  .superRefine((text, context) => {
    const message = rangeMistake(text);
    if (message !== undefined) context.addIssue({ code: 'custom', message });
  });

export const allowFromSetting = z
  .array(addressRange, { error: 'not a list of addresses; write ["10.1.0.0/16"]' })
  .min(1, { error: 'the list is empty, so nobody could log in; name an address, or remove it' })
  .optional();
