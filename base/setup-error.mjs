import { withoutKeysAndLogins } from './redact.mjs';

/** An error that the user can do something about: what is wrong, and what to do. */
export class SetupError extends Error {
  /**
   * @param {string} problem what is wrong and why, without a full stop
   * @param {string} fix what to do about it
   */
  constructor(problem, fix) {
    super(withoutKeysAndLogins(`${problem}; ${fix}`));
    this.name = 'SetupError';
  }
}
