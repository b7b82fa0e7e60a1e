/** The SQL sessions of one pass through the steps. A login takes some ten round trips, so the steps share one. */
import { isDeepStrictEqual } from 'node:util';
import { openLive, type Live } from '../../access/open.js';
import type { ClusterView } from '../../access/view.js';
import { readSecrets, secretsPath } from '../../state/secrets.js';

export class Sessions {
  #live: Live | undefined;

  constructor(
    private readonly prefix: string,
    private readonly provider: ClusterView['provider'],
  ) {}

  /** The open ones, unless secrets.json has changed since. Without that file, the servers are asked for the secrets. */
  async open(): Promise<Live> {
    if (!isDeepStrictEqual(this.#live?.secrets, readSecrets(secretsPath(this.prefix)))) this.close();
    return (this.#live ??= await openLive(this.prefix, this.provider));
  }

  /** The next work logs in again. */
  close(): void {
    this.#live?.close();
    this.#live = undefined;
  }
}
