"""Prints how many columns a prepared `select *` returns. With --follow it keeps its pool, and prints each new number."""

import asyncio
import os
import sys

import asyncpg

# what an application has to expect when its server restarts
DISCONNECTED = (OSError, asyncpg.PostgresConnectionError, asyncpg.OperatorInterventionError, asyncpg.InterfaceError)


async def columns(pool):
    return len(await pool.fetchrow("select * from growing where id = $1", 1))


async def main():
    async with asyncpg.create_pool(os.environ["DATABASE_URL"], min_size=1, max_size=1) as pool:
        last = await columns(pool)
        print(f"{last} columns", flush=True)
        while "--follow" in sys.argv:
            await asyncio.sleep(0.2)
            try:
                now = await columns(pool)
            except DISCONNECTED:
                continue
            if now != last:
                print(f"{now} columns", flush=True)
            last = now


asyncio.run(main())
