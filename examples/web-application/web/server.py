"""Counts its visits in the database."""

import http.server
import time

import psycopg

# the session address: one host that always leads to the primary
with open("/run/db/session_url") as file:
    url = file.read()

# a failover takes less than a second, a server that is cut off from the network some more
patience = 30


def visit() -> int:
    with psycopg.connect(url) as connection:
        connection.execute("CREATE TABLE IF NOT EXISTS visits (at timestamptz DEFAULT now())")
        connection.execute("INSERT INTO visits DEFAULT VALUES")
        return connection.execute("SELECT count(*) FROM visits").fetchone()[0]


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        until = time.monotonic() + patience
        while True:
            try:
                text = f"visit {visit()}\n"
                break
            except psycopg.OperationalError:
                # the session ended with the old primary; a new connection waits for the next one
                if time.monotonic() > until:
                    raise
                time.sleep(0.05)
        self.send_response(200)
        self.send_header("Content-Type", "text/plain")
        self.end_headers()
        self.wfile.write(text.encode())


http.server.ThreadingHTTPServer(("", 8080), Handler).serve_forever()
