"""Clients keep running while their TLS files change."""

import shutil
import unittest
from contextlib import closing

import ringd

from .cluster import WITHIN, running_cluster
from .libraries import LIBRARIES


class Certificates(unittest.TestCase):
    def test_new_connections_use_the_last_usable_files(self) -> None:
        cluster = self.enterContext(running_cluster(1, secure=True))
        [member] = cluster.members
        cluster.ringctl("cert", "client", "admin", "--out=right")
        cluster.ringctl("cert", "--dir=other", "ca")
        cluster.ringctl("cert", "--dir=other", "client", "admin", "--out=files")
        files = cluster.folder / "files"
        options = {"ca_file": f"{files}/ca.crt", "cert_file": f"{files}/tls.crt", "key_file": f"{files}/tls.key"}
        clients = {}
        for name, start in LIBRARIES.items():
            db = self.enterContext(start()).Client(cluster.addresses, timeout=WITHIN, attempt_timeout=WITHIN, **options)
            clients[name] = self.enterContext(closing(db))
            self.assertRaisesRegex(ringd.Unavailable, "certificate", db.ping)

        shutil.copytree(cluster.folder / "right", files, dirs_exist_ok=True)
        for name, db in clients.items():
            with self.subTest(name):
                db.ping()

        (files / "tls.key").write_text("")  # as in the middle of a copy
        member.kill()
        member.start()
        for name, db in clients.items():
            with self.subTest(name, key="empty"):
                db.ping()
