"""Plain puts need no majority of a key's owners."""

import unittest
from contextlib import closing

import ringd

from .cluster import WITHIN, running_cluster
from .libraries import LIBRARIES


class Availability(unittest.TestCase):
    def test_three_of_five_members_take_every_plain_put(self) -> None:
        cluster = self.enterContext(running_cluster(5))
        with ringd.Client(cluster.addresses, timeout=WITHIN) as admin:
            admin.declare_type("lww", last_write_wins=True)
        for member in cluster.members[3:]:
            member.kill()
        for name, start in LIBRARIES.items():
            with self.subTest(name), start() as library, closing(library.Client(cluster.addresses, attempt_timeout=10)) as db:
                for bucket in db.bucket(name), db.bucket(name, type="lww"):
                    for i in range(100):
                        bucket.put(str(i), i)
                    self.assertEqual(bucket.get_many([str(i) for i in range(100)]), list(range(100)))
