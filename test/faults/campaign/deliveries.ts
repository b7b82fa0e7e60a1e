/** The rows of one client, which sends each after the one before, and what a consumer has got of them. Pure. */
export class Deliveries {
  /** The id of the last row that was sent. */
  sent = 0;
  /** The highest id that was delivered. */
  newest = 0;
  /** Rows up to this one are older than the slot. */
  #beforeSlot = 0;
  #owed: number[] = [];
  #unsettled: number[] = [];
  readonly #delivered = new Set<number>();

  /** @returns the id of the next row */
  send(): number {
    return ++this.sent;
  }

  acknowledge(id: number): void {
    this.#owed.push(id);
  }

  /** A row may come again after a failover. */
  deliver(id: number): void {
    if (!this.#delivered.has(id)) this.#unsettled.push(id);
    this.#delivered.add(id);
    this.newest = Math.max(this.newest, id);
  }

  /** There is a new slot, which owes no row that was sent until now. */
  beginAgain(): void {
    this.#beforeSlot = this.sent;
  }

  /**
   * @param passed the consumer has a later row than this one, or a later slot
   * @returns the rows that it got since the last call, and the acknowledged ones up to `passed` that it did not
   */
  settle(passed: number): { got: number[]; missed: number[] } {
    const got = this.#unsettled;
    const missed = this.#owed.filter((id) => id > this.#beforeSlot && id <= passed && !this.#delivered.has(id));
    this.#unsettled = [];
    this.#owed = this.#owed.filter((id) => id > passed);
    return { got, missed };
  }
}
