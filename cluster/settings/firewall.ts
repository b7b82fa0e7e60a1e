/** The setting `firewall`. Pure. */
import * as z from 'zod';
import { normalized } from '../address-ranges.js';
import type { Firewall } from '../firewall.js';
import { addressRange } from './allow-from.js';

const fix = 'write ["10.0.1.0/24"], or "own" if you have a firewall of your own';

// in bindAddress, these two stand for every address
const network = addressRange.refine((text) => text !== '0.0.0.0' && text !== '::', {
  error: "a single address that no client has; name the clients' network, or add /0 to admit everyone",
});

const networks = z
  .array(network, { error: `not a list of the clients' networks; ${fix}` })
  .min(1, { error: `the list is empty; ${fix}` });

/** The networks are normalized, so that another order or spelling is no change. */
export const firewallSetting = z
  .unknown()
  .transform((given, context): Firewall => {
    if (given === 'own') return given;
    // a union would report only that neither form fits
    const { data, error } = networks.safeParse(given);
    for (const { message, path } of error?.issues ?? []) context.addIssue({ code: 'custom', message, path });
    return data === undefined ? z.NEVER : normalized(data);
  })
  .optional();
