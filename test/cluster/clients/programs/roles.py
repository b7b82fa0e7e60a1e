"""roles.py LIBRARY URL...: prints for each URL whether the library reaches the primary or a standby."""

import asyncio
import sys

QUERY = "select case when pg_is_in_recovery() then 'standby' else 'primary' end"


def with_sqlalchemy(url):
    from sqlalchemy import create_engine, text

    with create_engine(url).connect() as connection:
        return connection.scalar(text(QUERY))


async def with_async_sqlalchemy(url):
    from sqlalchemy import text
    from sqlalchemy.ext.asyncio import create_async_engine

    engine = create_async_engine(url)
    async with engine.connect() as connection:
        role = await connection.scalar(text(QUERY))
    await engine.dispose()
    return role


def with_django(database):
    import django
    from django.conf import settings
    from django.db.utils import ConnectionHandler

    if not settings.configured:
        settings.configure()
        django.setup()
    with ConnectionHandler({"default": database})["default"].cursor() as cursor:
        return cursor.execute(QUERY).fetchone()[0]


def with_dj_database_url(url):
    import dj_database_url

    return with_django(dj_database_url.parse(url))


def with_django_environ(url):
    import environ

    return with_django(environ.Env.db_url_config(url))


libraries = {
    "sqlalchemy": with_sqlalchemy,
    # the default driver before SQLAlchemy 2.1
    "sqlalchemy-psycopg2": lambda url: with_sqlalchemy(url.replace("postgresql:", "postgresql+psycopg2:")),
    "sqlalchemy-asyncpg": lambda url: asyncio.run(with_async_sqlalchemy(url)),
    "dj-database-url": with_dj_database_url,
    "django-environ": with_django_environ,
}

for url in sys.argv[2:]:
    print(libraries[sys.argv[1]](url))
