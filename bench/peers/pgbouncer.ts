/** What the pool is compared with: its own PgBouncer, which here connects straight to one server and knows one password. Pure. */

/**
 * The arguments of `docker run`.
 *
 * @param image that of the poolers @param server the primary's IP address @param url has the login
 */
export function barePgbouncer(image: string, server: string, url: string): string[] {
  const { username, password } = new URL(url);
  const users = [username, password].map((word) => `"${decodeURIComponent(word).replaceAll('"', '""')}"`).join(' ');
  const start =
    'printenv SETTINGS >/tmp/settings.ini && printenv USERS >/tmp/users && exec pgbouncer /tmp/settings.ini';
  return ['--env', `SETTINGS=${settings(server)}`, '--env', `USERS=${users}`, '--entrypoint', 'sh', image, '-c', start];
}

/** From `pool_mode` on they are those of images/pooler/pgraft-pooler, or the comparison means nothing. */
function settings(server: string): string {
  return `[databases]
* = host=${server} port=5432

[pgbouncer]
listen_addr = *
listen_port = 5432
unix_socket_dir =
auth_type = scram-sha-256
auth_file = /tmp/users
pool_mode = transaction
default_pool_size = 20
max_prepared_statements = 0
log_connections = 0
log_disconnections = 0
log_stats = 0`;
}
