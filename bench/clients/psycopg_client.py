"""Writes rows with psycopg 3 until it is ended, and prints when each was acknowledged (milliseconds).

Arguments: the URL, and optionally the seconds to wait after an error.
"""
import sys
import time

import psycopg

retry = float(sys.argv[2]) if len(sys.argv) > 2 else 0.05
connection = None
while True:
    try:
        connection = connection or psycopg.connect(sys.argv[1], autocommit=True)
        connection.execute("insert into client_tries default values")
        print(round(time.time() * 1000), flush=True)
        time.sleep(0.01)
    except psycopg.Error as error:
        print(str(error).split("\n")[0], file=sys.stderr)
        if connection is not None:
            connection.close()
        connection = None
        time.sleep(retry)
