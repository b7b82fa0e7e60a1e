/** Gives statements that run at the same time a session each. */
import { addressOf } from '../../cluster/endpoints.js';
import type { Sql } from '../access/sql.js';

/** Statements that follow each other stay in one session. */
export function openPool(open: () => Sql): Sql {
  const members: { readonly sql: Sql; readonly busy: Set<string> }[] = [];
  return {
    async query(endpoint, ...statement) {
      const server = addressOf(endpoint);
      const member = members.find(({ busy }) => !busy.has(server)) ?? { sql: open(), busy: new Set<string>() };
      if (!members.includes(member)) members.push(member);
      member.busy.add(server);
      try {
        return await member.sql.query(endpoint, ...statement);
      } finally {
        member.busy.delete(server);
      }
    },
    close() {
      for (const { sql } of members) sql.close();
    },
  };
}
