"""Does one slow thing for some seconds, and prints "done". Arguments: the URL, query, copy or reader, and the seconds."""
import sys
import threading
import time
import uuid

import psycopg

url, kind, seconds = sys.argv[1], sys.argv[2], int(sys.argv[3])
megabytes = 64  # more than all buffers on the way
with psycopg.connect(url, autocommit=True) as connection:
    if kind == "query":
        connection.execute("select pg_sleep(%s)", [seconds])
    elif kind == "reader":
        with connection.cursor().copy(f"copy (select repeat('x', 1024) from generate_series(1, {megabytes} * 1024)) to stdout") as copy:
            copy.read()
            time.sleep(seconds)
            assert sum(1 for _ in copy) == megabytes * 1024 - 1
    else:
        table = f"copied_{uuid.uuid4().hex}"
        connection.execute(f"create unlogged table {table} (id int primary key, filler text)")
        # the first row waits for this transaction, while the client has more to send
        holder = psycopg.connect(url)
        holder.execute(f"insert into {table} values (0)")
        release = threading.Timer(seconds, holder.close)
        release.daemon = True
        release.start()
        with connection.cursor().copy(f"copy {table} from stdin") as copy:
            for number in range(megabytes * 1024):
                copy.write_row((number, "x" * 1024))
        connection.execute(f"drop table {table}")
print("done")
