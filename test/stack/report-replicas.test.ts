import { expect, it } from 'vitest';
import { PgraftCluster } from '../../index.js';
import { synthesizeOwn } from './own-stack.js';

it('reportUrl() leads to the report replicas, and says how to get one', () => {
  synthesizeOwn((stack) => {
    const db = new PgraftCluster(stack, 'db', { nodes: 5, reportReplicas: [4, 5], tls: true });
    expect(db.reportUrl({ ca: '/ca.crt' })).toMatch(/@[^,]+:5435,[^,]+:5436\/app\?.*sslrootcert=\/ca\.crt/);
    const plain = new PgraftCluster(stack, 'plain', { postgresPort: 6432, raftPort: 8001 });
    expect(() => plain.reportUrl()).toThrow('has no report replica; name one in the prop reportReplicas');
  });
});
