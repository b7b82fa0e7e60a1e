"""Publishes a page with the given title, and prints the titles of all pages that a search for "news" finds."""

import sys

import django

django.setup()

from wagtail.models import Page

page = Page.objects.get(depth=2).add_child(instance=Page(title=f"News {sys.argv[1]}"))
page.save_revision(log_action=True).publish()
print(*sorted(found.title for found in Page.objects.live().search("news")), sep="\n")
