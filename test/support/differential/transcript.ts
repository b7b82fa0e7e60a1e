/** Finds the request that each answer belongs to, by the protocol's rules. An answer is its type's letter and its body, as Latin-1. */
import type { Request } from './requests.js';

export interface Exchange {
  readonly request: Request;
  readonly answers: string[];
  /** How many exchanges were complete when the request was sent. */
  readonly sentAfter: number;
  /** The transaction status of the last ReadyForQuery before the answers. */
  status?: string;
  /** The server has passed over the request, because an earlier one of its batch has failed. */
  isSkipped?: boolean;
}

/** The answers that end each type of request. A type that is missing here gets no answer. */
const lastAnswers: Readonly<Record<string, string>> = {
  P: '1E',
  B: '2E',
  C: '3E',
  D: 'TnE',
  E: 'CIsE',
  S: 'Z',
  Q: 'Z',
  F: 'Z',
  A: 'A',
};

export const hasAnswer = (exchange: Exchange | undefined, start: string) =>
  exchange?.answers.some((answer) => answer.startsWith(start)) ?? false;

export class Transcript {
  readonly exchanges: Exchange[] = [];
  /** Answers that came while no request was open. They count towards the next request. */
  readonly unasked: string[] = [];
  /** How many of the exchanges have all their answers. */
  complete = 0;
  status = 'I';
  #isSkipping = false;

  sent(request: Request): void {
    this.exchanges.push({ request, answers: this.unasked.splice(0), sentAfter: this.complete });
    this.#passUnanswered();
  }

  received(answer: string): void {
    const open = this.exchanges[this.complete];
    (open?.answers ?? this.unasked).push(answer);
    const type = answer.charAt(0);
    if (open === undefined || !lastAnswers[open.request.type]?.includes(type)) return;
    open.status = this.status;
    if (type === 'Z') this.status = answer.charAt(1);
    this.#isSkipping = type === 'E';
    this.complete++;
    this.#passUnanswered();
  }

  get isAnswered(): boolean {
    return this.complete === this.exchanges.length;
  }

  /** The server has asked for the data of a COPY, and the client has not ended it. */
  get awaitsData(): boolean {
    const [open, ...later] = this.exchanges.slice(this.complete);
    return open?.answers.at(-1)?.charAt(0) === 'G' && !later.some(({ request }) => 'cf'.includes(request.type));
  }

  #passUnanswered(): void {
    for (let next; (next = this.exchanges[this.complete]); this.complete++) {
      const { type, isInsideCopy } = next.request;
      if (isInsideCopy && hasAnswer(this.exchanges[this.complete - 1], 'G')) continue;
      if (this.#isSkipping && type !== 'S') next.isSkipped = true;
      else if (type in lastAnswers) return;
    }
  }
}
