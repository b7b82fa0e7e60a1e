"""Cancels a running query with libpq 17's PQcancelStart, which sends an SSLRequest first, unlike psql."""

import os
import threading

import psycopg

psycopg.capabilities.has_cancel_safe(check=True)
with psycopg.connect(os.environ["DATABASE_URL"], sslmode="prefer", autocommit=True) as connection:
    connection.add_notice_handler(lambda _: threading.Thread(target=connection.cancel_safe).start())
    try:
        connection.execute("do $$ begin raise notice 'running'; perform pg_sleep(20); end $$")
    except psycopg.errors.QueryCanceled as error:
        print(error.diag.message_primary)
