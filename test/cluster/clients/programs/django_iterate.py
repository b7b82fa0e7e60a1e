"""Reads all permissions a hundred times through a server-side cursor, and prints the counts that it got."""

import django

django.setup()

from django.contrib.auth.models import Permission

print({len(list(Permission.objects.iterator(chunk_size=5))) for _ in range(100)})
