"""Three workers write through a pool of psycopg until it is ended. Each acknowledged row is printed, with the time."""
import itertools
import os
import sys
import threading
import time

import psycopg
from psycopg_pool import ConnectionPool

url, name = sys.argv[1:]
pool = ConnectionPool(url, min_size=4, open=True)


def work(worker: int) -> None:
    for number in itertools.count():
        row = f"{name} {worker} {number}"
        try:
            with pool.connection() as connection:
                connection.execute("insert into acks values (%s)", [row])
            os.write(1, f"{row} {round(time.time() * 1000)}\n".encode())
        except psycopg.Error as error:
            print(error, file=sys.stderr)
        time.sleep(0.1)


for one in range(3):
    threading.Thread(target=work, args=[one]).start()
