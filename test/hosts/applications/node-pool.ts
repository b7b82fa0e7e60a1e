/** Three workers write through a pool of node-postgres until it is ended. Each acknowledged row is printed, with the time. */
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';

const [connectionString, name = ''] = process.argv.slice(2);
const pool = new pg.Pool({ connectionString, keepAlive: true, keepAliveInitialDelayMillis: 5000 });
pool.on('error', () => {}).on('connect', (client) => client.on('error', () => {}));

async function work(worker: number): Promise<never> {
  for (let number = 0; ; number += 1) {
    const row = `${name} ${worker} ${number}`;
    try {
      await pool.query('insert into acks values ($1)', [row]);
      console.log(`${row} ${Date.now()}`);
    } catch (error) {
      console.error(String(error));
    }
    await sleep(100);
  }
}

await Promise.all([0, 1, 2].map(work));
