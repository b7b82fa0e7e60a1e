import { withoutKeysAndLogins } from '../../base/redact.mjs';

/**
 * An error whose message is written for the user: the value, the cause and the fix. Any other error is a bug and is
 * shown with its stack trace.
 */
export class UserError extends Error {
  override readonly name: string = 'UserError';

  /** The value may be a key in place of a path, and another program's error may have a URL's login. */
  constructor(message = '', options?: ErrorOptions) {
    super(withoutKeysAndLogins(message), options);
  }
}

/** The user interrupted the command. */
export class InterruptedError extends UserError {
  constructor(
    readonly signal: NodeJS.Signals,
    message: string,
  ) {
    super(message);
  }
}

/** The SQLSTATE or system error code of anything thrown; empty if it has none. */
export function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : '';
}

/** The text of anything thrown, on one line and without keys and logins. */
export function messageOf(error: unknown): string {
  const text = error instanceof Error ? error.message || error.name : String(error);
  return withoutKeysAndLogins(text)
    .trim()
    .replace(/\s*\n\s*/g, '; ');
}

/** A failure that a caller may turn into a warning. An interruption must end the command. */
export function isRefusal(error: unknown): error is UserError {
  return error instanceof UserError && !(error instanceof InterruptedError);
}

/** For the catch() of work that may be refused. */
export function unlessRefusal(error: unknown): void {
  if (!isRefusal(error)) throw error;
}

/** For the catch() of work whose failure only leaves something unknown. An interruption must end the command. */
export function unlessInterrupted(error: unknown): undefined {
  if (error instanceof InterruptedError) throw error;
  return undefined;
}

/** For a catch() that returns an error of this class as a value, and throws any other. */
export function caught<E extends Error>(kind: new (message: string) => E): (error: unknown) => E {
  return (error) => {
    if (error instanceof kind) return error;
    throw error;
  };
}

/** Undefined if `work` fails with an error of this class. */
export async function unless<T>(kind: new (message: string) => Error, work: Promise<T>): Promise<T | undefined> {
  const outcome = await work.catch(caught(kind));
  return outcome instanceof kind ? undefined : outcome;
}

/** Undefined if `read` throws, for whatever reason. */
export function orUndefined<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
