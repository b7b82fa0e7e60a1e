/** An app's cluster with the database `shop` and its owner `shop`, as its clients reach it. */
import type pg from 'pg';
import { expect } from 'vitest';
import type { OwnApp } from '../../support/own-app.js';
import { openSession, readUrl, type Session } from '../../support/primary-connection.js';

const patience = { connect: 60_000, statement: 10 * 60_000 };

interface Props {
  readonly roles: object;
  readonly exporter: { readonly port: number };
  readonly postgresSettings: object;
}

export class Shop {
  readonly #sessions: Session[] = [];
  readonly #urls = new Map<string, string>();

  constructor(
    readonly app: OwnApp,
    readonly props: Props,
  ) {}

  /** @returns what the command has printed */
  async must(...args: string[]): Promise<string> {
    const { status, output, stdout } = await this.app.command(args);
    expect(status, output).toBe(0);
    return stdout;
  }

  async url(...options: string[]): Promise<string> {
    const url = this.#urls.get(String(options)) ?? (await this.must('url', ...options));
    this.#urls.set(String(options), url);
    return url;
  }

  /** To the URL's first host, which is the primary because no test moves that. The session stays until leave(). */
  async connect(url: string): Promise<pg.Client> {
    const session = await open(url);
    this.#sessions.push(session);
    return session.client;
  }

  leave(): void {
    for (const session of this.#sessions.splice(0)) session.destroy();
  }

  /** As the owner. */
  async ask(text: string, ...urlOptions: string[]): Promise<unknown[][]> {
    return this.askAt(await this.url('--role', 'shop', ...urlOptions), text);
  }

  async askAt(url: string, text: string): Promise<unknown[][]> {
    const session = await open(url);
    try {
      return (await session.client.query({ text, rowMode: 'array' })).rows;
    } finally {
      session.destroy();
    }
  }
}

async function open(url: string): Promise<Session> {
  const { endpoints, login } = readUrl(url);
  const [first] = endpoints;
  if (first === undefined) throw new Error('the URL has no host');
  return openSession(first, login, { patience });
}
