/** One shared group of three: first the read-only tests, then those that stop, kill and partition its servers. */
import { afterAll, beforeAll, beforeEach } from 'vitest';
import { forming } from './forming.js';
import { keyFile } from './key-file.js';
import { leadership } from './leadership.js';
import { ServerGroup } from './server-group.js';
import { sqlFunctions } from './sql-functions.js';
import { unauthenticatedClients } from './unauthenticated-clients.js';
import { survival } from './survival.js';
import { voting } from './voting.js';

let formed: ServerGroup | undefined;

function group(): ServerGroup {
  if (formed === undefined) throw new Error('the group was not formed; see the error of beforeAll');
  return formed;
}

beforeAll(async () => {
  const started = Date.now();
  formed = await ServerGroup.create(['primary', 'replica1', 'replica2']);
  try {
    await formed.form();
  } catch (error) {
    formed.printLogs();
    throw error;
  }
  console.info(`three servers formed: ${Date.now() - started} ms`);
});
afterAll(() => formed?.remove());
beforeEach(() => {
  group().showLogsOnFailure();
});

forming(group);
sqlFunctions(group);
unauthenticatedClients(group);
keyFile(group);
leadership(group);
survival(group);
voting(group);
