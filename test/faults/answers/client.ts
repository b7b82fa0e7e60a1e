/** A session whose statements may stay unanswered. */
import { onTestFinished } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { openSession, type Session } from '../../support/primary-connection.js';
import { signalSessions } from '../../support/signal-sessions.js';
import { application, type FaultServer } from '../fault-cluster.js';

const deadline = 60_000;

/** The outcome of a statement whose session has ended. */
export const ended = 'ended';

export class Client {
  readonly notifications: unknown[] = [];

  private constructor(
    readonly server: FaultServer,
    private readonly session: Session,
    readonly pid: unknown,
  ) {
    session.client.on('notification', ({ payload }) => this.notifications.push(payload));
  }

  /** It is closed after the test. */
  static async open(server: FaultServer, login = application): Promise<Client> {
    const session = await openSession(server.endpoint, login, { patience: { connect: deadline, statement: deadline } });
    onTestFinished(() => {
      session.destroy();
    });
    const { rows } = await session.client.query<{ pid: number }>('SELECT pg_backend_pid() AS pid');
    return new Client(server, session, rows[0]?.pid);
  }

  async must(text: string): Promise<void> {
    await this.session.client.query(text);
  }

  /** @returns the tag, such as `INSERT 1`, or the SQLSTATE, or `ended` */
  async outcome(text: string): Promise<string> {
    try {
      const { command, rowCount } = await this.session.client.query(text);
      return `${command} ${rowCount ?? ''}`.trim();
    } catch (error) {
      const { code, message } = error as Error & { code?: string };
      const isEnd = code === '57P01' || code === 'ECONNRESET' || message.startsWith('Connection terminated');
      return isEnd ? ended : (code ?? message);
    }
  }

  /** Begins a statement, and returns once it waits for `event`. @throws Error if it is answered instead */
  async waitsIn(text: string, event: string): Promise<{ readonly outcome: Promise<string> }> {
    let answer: string | undefined;
    const outcome = this.outcome(text).then((seen) => (answer = seen));
    const isOver = (seen: unknown) => seen === event || answer !== undefined;
    await eventually(`${text} to wait for ${event}`, async () => this.activity(), isOver, deadline);
    if (answer !== undefined) throw new Error(`${text} was answered: ${answer}`);
    return { outcome };
  }

  /** Its wait event, or else its state. Undefined if the session is gone. */
  async activity(): Promise<string | undefined> {
    const text = 'SELECT coalesce(wait_event, state) AS now FROM pg_stat_activity WHERE pid = $1';
    return (await this.server.query<{ now: string }>(text, [this.pid]))[0]?.now;
  }

  async signal(how: 'cancel' | 'terminate'): Promise<void> {
    await signalSessions(async (text, values) => this.server.query(text, values), how, [this.pid]);
  }

  disconnect(): void {
    this.session.destroy();
  }
}
