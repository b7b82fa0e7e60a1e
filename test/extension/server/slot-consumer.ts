import { eventually, wide } from '../../support/eventually.js';
import { docker } from '../../support/node-container.js';
import type { Server } from './server-group.js';

/** pg_recvlogical with test_decoding, in the container of the server that it reads from. It confirms each second. */
export class SlotConsumer {
  private constructor(
    private readonly server: Server,
    private readonly slot: string,
  ) {}

  static async start(server: Server, slot: string, applicationName = slot): Promise<SlotConsumer> {
    const consumer = new SlotConsumer(server, slot);
    docker([
      ...['exec', '--detach', '--env', `PGAPPNAME=${applicationName}`, server.hostname],
      ...['sh', '-c', `echo $$ >/tmp/${slot}.pid; exec "$@"`, 'sh'],
      ...['pg_recvlogical', '--dbname=postgres', '--username=postgres', '--start', '--no-loop'],
      ...['--fsync-interval=1', '--status-interval=1', `--file=/tmp/${slot}.changes`, `--slot=${slot}`],
    ]);
    await consumer.senderShows("state = 'streaming'");
    return consumer;
  }

  /** The values of column `id` in the inserts that consumers of this slot have got from this server. */
  rows(): number[] {
    const changes = this.server.attempt(['cat', `/tmp/${this.slot}.changes`]).stdout;
    return [...changes.matchAll(/^table public\.changes: INSERT: id\[integer\]:(\d+)$/gm)].map(([, id]) => Number(id));
  }

  async gets(id: number): Promise<void> {
    const look = () => this.rows();
    await eventually(`${this.slot} to get row ${id}`, look, (rows) => rows.includes(id), wide);
  }

  /** @param condition on its WAL sender's rows in pg_stat_replication and pg_stat_activity */
  async senderShows(condition: string, deadline = wide): Promise<void> {
    const query = `SELECT ${condition} FROM pg_stat_replication JOIN (SELECT pid, wait_event FROM pg_stat_activity) a USING (pid)
      JOIN pg_replication_slots ON active_pid = pid WHERE slot_name = $1`;
    const look = () => this.server.value(query, [this.slot]);
    await eventually(`${condition} for ${this.slot}`, look, (is) => is === true, deadline);
  }

  signal(name: 'STOP' | 'CONT' | 'KILL'): void {
    this.server.exec(['sh', '-c', `kill -${name} $(cat /tmp/${this.slot}.pid)`]);
  }

  async stop(): Promise<void> {
    this.signal('KILL');
    const active = () => this.server.value('SELECT active FROM pg_replication_slots WHERE slot_name = $1', [this.slot]);
    await eventually(`${this.slot} to be released`, active, (is) => is === false, wide);
  }
}
