/** One group of three, formed once, and what its servers refuse by themselves. */
import { describe } from 'vitest';
import { shareServers } from '../../support/shared-servers.js';
import { createAnswers, replies } from './replies.js';
import { roleSettings } from './role-settings.js';
import { ServerGroup } from './server-group.js';

/** One for each kind of commit, on every server (R20). */
const preparedTransactions = () => [
  '--env',
  "PGRAFT_POSTGRES_SETTINGS=shared_buffers = '32MB'\nmax_prepared_transactions = '30'",
];

let formed: ServerGroup | undefined;

function group(): ServerGroup {
  if (formed === undefined) throw new Error('the group was not formed; see the error of beforeAll');
  return formed;
}

shareServers(async ({ own }) => {
  formed = own(await ServerGroup.create(['primary', 'replica1', 'replica2'], preparedTransactions));
  await formed.form();
  await createAnswers(formed.primary);
});

describe('the settings of a role', () => {
  roleSettings(group);
});
describe('the answer to a commit', () => {
  replies(group);
});
