/** Leave runs before a server is deleted from a running cluster. It removes the member from the Raft group. */
import { main } from '../lib/command.js';
import { leave } from '../operations/leave.js';

await main(async () => leave(process.env));
