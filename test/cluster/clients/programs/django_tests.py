from django.contrib.auth.models import Group
from django.test import TestCase


class Groups(TestCase):
    def test_one_is_stored(self):
        Group.objects.create(name="staff")
        self.assertEqual(Group.objects.count(), 1)
