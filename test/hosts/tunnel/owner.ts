/** Opens a tunnel to the machine in its argument, and ends when its input does. */
import type { Machine } from '../../../cluster/hosts.js';
import { tunnelTo } from '../../../scripts/access/ssh-tunnel.js';

await tunnelTo(JSON.parse(process.argv[2] ?? '') as Machine).open();
console.log('open');
process.stdin.resume();
