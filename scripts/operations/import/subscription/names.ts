/** What a subscription's objects are called, and the commands that its messages advise. Pure. */
import type { Import } from '../types.js';

/** The publication and the slot on the old server, and the subscription in the cluster. */
export const subscriptionName = ({ id }: Pick<Import, 'id'>) => `pgraft_import_${id}`;

/** The temporary login on the old server. */
export const readerName = ({ id }: Pick<Import, 'id'>) => `pgraft_import_${id}_reader`;

export const subscribeAgain = 'run the import with --subscribe again';
export const startOver = 'start over with --abandon, and then --subscribe';
export const moveByDump = 'move by dump, without --subscribe';
