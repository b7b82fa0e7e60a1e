/**
 * Settings our sessions rely on, those of the servers' entry point too. Sent at login, they override postgresql.conf,
 * ALTER DATABASE and ALTER ROLE. Run `npm run docs` after a change.
 */
export const sessionSettings = {
  // Older clusters have the extension in public, newer ones in pg_catalog.
  search_path: 'public',
  role: 'none',
  // A missing library or a failing login trigger would lock us out.
  session_preload_libraries: '',
  local_preload_libraries: '',
  event_triggers: 'off',
  default_transaction_read_only: 'off',
  // a standby has no serializable transactions
  default_transaction_isolation: 'read committed',
  default_transaction_deferrable: 'off',
  statement_timeout: '0',
  transaction_timeout: '0',
  lock_timeout: '0',
  // The line about a wait has the statement, and some of our statements have a password or its verifier.
  log_lock_waits: 'off',
  idle_session_timeout: '0',
  idle_in_transaction_session_timeout: '0',
  synchronous_commit: 'on',
  exit_on_error: 'off',
  client_min_messages: 'warning',
  client_encoding: 'UTF8',
  DateStyle: 'ISO',
  IntervalStyle: 'postgres',
  TimeZone: 'UTC',
  extra_float_digits: '1',
  bytea_output: 'hex',
  quote_all_identifiers: 'off',
  array_nulls: 'on',
  standard_conforming_strings: 'on',
} as const;

/** Those of `sessionSettings` that only a superuser may send. */
export const superuserSettings: readonly string[] = ['session_preload_libraries', 'event_triggers', 'log_lock_waits'];

/** The `options` connection parameter, or PGOPTIONS. Spaces separate options unless escaped with a backslash. */
export function asOptions(settings: Readonly<Record<string, string>>): string {
  return Object.entries(settings)
    .map(([name, value]) => `-c ${name}=${value.replaceAll(' ', '\\ ')}`)
    .join(' ');
}
