"""Clients learn the members of their cluster, and keep away from everything else."""

import asyncio
import json
import socket
import ssl
import tempfile
import threading
import unittest
from collections.abc import Callable
from contextlib import closing, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import ringd

from .case import concurrently
from .cluster import PASSWORD, WITHIN, Cluster, running_cluster, until
from .libraries import LIBRARIES


class Stub(ThreadingHTTPServer):
    """Stands for a member. Each key's value is its name. Without a cluster, it is like a member of 0.8."""

    def __init__(self, name: str, cluster: str | None = "ours", tls_dir: Path | None = None) -> None:
        super().__init__(("127.0.0.1", 0), StubHandler)
        self.name = name
        self.cluster = cluster
        self.address = f"127.0.0.1:{self.server_port}"
        self.listed = [self]
        self.wire_version = 12 if cluster else 11  # as the cluster lists it
        self.refuses_logins = False
        self.is_frozen = False
        self.requests: list[str] = []  # each with its login
        self.connections: list[socket.socket] = []
        if tls_dir:
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(tls_dir / "tls.crt", tls_dir / "tls.key")
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, args=[0.1], daemon=True).start()

    def restart_as(self, cluster: str | None) -> None:
        ended = self.connections
        self.connections = []
        self.cluster = cluster
        self.requests = []
        for connection in ended:
            with suppress(OSError):
                socket.socket.shutdown(connection, socket.SHUT_RDWR)

    def handle_error(self, *_: Any) -> None:
        """Clients drop the connections that they don't trust."""


class StubHandler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Stub

    def setup(self) -> None:
        super().setup()
        self.server.connections.append(self.connection)
        self.requests = self.server.requests  # a restart begins a new list

    def do_GET(self) -> None:
        stub = self.server
        self.requests.append(f"{self.command} {self.path} {self.headers.get('Authorization', '')}".strip())
        if stub.is_frozen:
            return
        alike = {"state": "joined", "role": "storage", "liveness": "ALIVE"}
        rows = [{"name": m.name, "http_address": m.address, "wire_version": m.wire_version, **alike} for m in stub.listed]
        status = {"cluster_id": stub.cluster or "ours", "members": rows}
        body = json.dumps(status if self.path == "/v1/status" else stub.name).encode()
        self.send_response_only(401 if stub.refuses_logins else 200)
        self.send_header("Content-Length", str(len(body)))
        if stub.cluster and self.path == "/healthz":
            self.send_header("Ringd-Cluster", stub.cluster)
        self.end_headers()
        self.wfile.write(body if self.command == "GET" else b"")

    do_HEAD = do_GET


def await_look(*stubs: Stub) -> None:
    """Returns once the client has acted on what the stubs list now. It has when it asks a second time."""
    def looks() -> int:
        return sum(request.startswith("GET /v1/status") for stub in stubs for request in stub.requests)

    before = looks()
    until(lambda: looks() >= before + 2)


def serving(db: Any) -> set[str]:
    return {db.bucket("b").get("k") for _ in range(12)}


def connections_to(address: str) -> int:
    port = f":{int(address.split(':')[1]):04X}"
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()]
    return sum(remote.endswith(port) and state == "01" for _, _, remote, state, *_ in rows)


class Discovery(unittest.TestCase):
    libraries: list[Any]

    @classmethod
    def setUpClass(cls) -> None:
        cls.libraries = [cls.enterClassContext(start()) for start in LIBRARIES.values()]

    def with_each_library(self, case: Callable[[Any], None]) -> None:
        """Runs them side by side, because they mostly wait."""
        concurrently(len(self.libraries), lambda i: case(self.libraries[i]))

    def stub(self, *args: Any, **options: Any) -> Stub:
        stub = self.enterContext(Stub(*args, **options))
        self.addCleanup(stub.shutdown)
        return stub

    def connect(self, library: Any, addresses: list[str], **options: Any) -> Any:
        db = self.enterContext(closing(library.Client(addresses, **{"timeout": WITHIN, "attempt_timeout": 10, **options})))
        db.bucket("b").get("k")
        return db

    def test_idle_client_goes_on_when_its_host_is_replaced(self) -> None:
        cluster = self.enterContext(running_cluster(1, secure=True))
        [old] = cluster.members
        login = {"ca_file": str(cluster.folder / "tls/ca.crt"), "user": "admin", "password": PASSWORD}
        by_name = old.ports["http"].replace("127.0.0.1", "localhost")
        clients = [self.connect(library, [by_name], **login) for library in self.libraries]
        clients[0].bucket("b").put("k", 1)
        new = cluster.add_member(host="127.0.0.2")  # which its certificate lacks
        until(lambda: connections_to(new.ports["http"]) >= len(clients))
        cluster.replace(old, new)
        self.assertEqual([db.bucket("b").get("k") for db in clients], [1, 1, 1])

    def test_login_goes_only_to_members_of_the_cluster(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for command in "ca", "member m* 127.0.0.1 --out=all", "member m1 127.0.0.1 --out=one":
            Cluster(folder).ringctl("cert", *command.split())

        def case(library: Any) -> None:
            given, learned = self.stub("m0", tls_dir=folder / "all"), self.stub("m1", tls_dir=folder / "one")
            strangers = [
                self.stub("m2", tls_dir=folder / "one"),
                self.stub("m3", "theirs", folder / "all"),
                self.stub("m4", None, folder / "all"),
            ]
            given.listed = learned.listed = [given, learned, *strangers]
            db = self.connect(library, [given.address], ca_file=f"{folder}/all/ca.crt", user="shop", password="secret")
            await_look(given, learned)
            self.assertEqual(serving(db), {"m0", "m1"})
            self.assertEqual([set(stub.requests) for stub in strangers], [set(), {"HEAD /healthz"}, {"HEAD /healthz"}])

            given.listed = learned.listed = [learned]
            await_look(given, learned)
            self.assertEqual(serving(db), {"m1"})
            for successor in None, "theirs":
                for stub in given, learned:
                    stub.restart_as(successor)
                self.assertRaises(ringd.Unavailable, db.bucket("b", timeout=6).get, "k")
                self.assertEqual(set(given.requests + learned.requests), {"HEAD /healthz"})

        self.with_each_library(case)

    def test_login_does_not_go_to_the_successor_of_a_killed_member(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for command in "ca", "member m* 127.0.0.1 --out=all":
            Cluster(folder).ringctl("cert", *command.split())

        def case(library: Any) -> None:
            given = self.stub("m0", tls_dir=folder / "all")
            db = self.connect(library, [given.address], ca_file=f"{folder}/all/ca.crt", user="shop", password="secret")
            await_look(given)
            for successor in None, "theirs":
                given.restart_as(successor)
                self.assertRaises(ringd.Unavailable, db.bucket("b", timeout=6).get, "k")
                self.assertEqual(set(given.requests), {"HEAD /healthz"})

        self.with_each_library(case)

    def test_idle_client_stops_asking_once_its_login_is_refused(self) -> None:
        def case(library: Any) -> None:
            refusing, control = self.stub("m0"), self.stub("m1")
            db = self.connect(library, [refusing.address])
            refusing.refuses_logins = True
            refusing.requests.clear()
            self.connect(library, [control.address])
            await_look(control)
            await_look(control)
            self.assertLessEqual(refusing.requests.count("GET /v1/status"), 1)
            refusing.refuses_logins = False
            db.bucket("b").get("k")
            await_look(refusing)

        self.with_each_library(case)

    def test_client_behind_a_proxy_tries_no_other_address(self) -> None:
        def case(library: Any) -> None:
            proxy, member = self.stub("proxy"), self.stub("m0")
            proxy.listed = [member]
            db = self.connect(library, [proxy.address])
            await_look(proxy)
            self.assertEqual((serving(db), member.connections), ({"proxy"}, []))

        self.with_each_library(case)

    def test_loop_can_end_although_its_client_was_not_closed(self) -> None:
        db = ringd.AsyncClient([self.stub("m0").address], timeout=WITHIN)

        async def other_tasks_after_a_call() -> int:
            await db.bucket("b").get("k")
            others = asyncio.all_tasks() - {asyncio.current_task()}
            pending = (await asyncio.wait(others, timeout=WITHIN))[1] if others else set()  # a look may be in flight
            await db.close()
            return len(pending)

        self.assertEqual(asyncio.run(other_tasks_after_a_call()), 0)

    def test_no_call_waits_for_a_member_that_is_out_of_reach(self) -> None:
        def case(library: Any) -> None:
            given, silent, learned = map(self.stub, ["m0", "m1", "m2"])
            given.listed = learned.listed = [given, silent, learned]
            silent.is_frozen = True
            db = self.connect(library, [given.address], attempt_timeout=3)
            until(lambda: serving(db) == {"m0", "m2"})
            silent.restart_as("ours")
            self.assertEqual(serving(db), {"m0", "m2"})
            self.assertLessEqual(len(silent.connections), 1)  # that of a look

        self.with_each_library(case)

    def test_given_members_of_the_last_release_keep_serving(self) -> None:
        def case(library: Any) -> None:
            old, upgraded = self.stub("m0", None), self.stub("m1", None)
            old.listed = upgraded.listed = [old, upgraded]
            db = self.connect(library, [old.address])
            await_look(old)
            old.restart_as(None)
            self.assertEqual(serving(db), {"m0"})
            upgraded.restart_as("ours")
            until(lambda: serving(db) == {"m0", "m1"})
            old.restart_as(None)
            until(lambda: serving(db) == {"m0", "m1"})

        self.with_each_library(case)

    def test_client_without_tls_goes_on_with_a_new_cluster_at_all_its_addresses(self) -> None:
        def case(library: Any) -> None:
            given, learned = self.stub("m0"), self.stub("m1")
            given.listed = learned.listed = [given, learned]
            db = self.connect(library, [given.address])
            until(lambda: serving(db) == {"m0", "m1"})
            given.restart_as("new")
            self.assertEqual(serving(db), {"m1"})
            learned.restart_as("new")
            until(lambda: serving(db) == {"m0", "m1"})

        self.with_each_library(case)

    def test_error_names_the_address_at_which_another_cluster_answers(self) -> None:
        def case(library: Any) -> None:
            given, learned = self.stub("m0"), self.stub("m1")
            given.listed = learned.listed = [given, learned]
            db = self.connect(library, [given.address])
            until(lambda: serving(db) == {"m0", "m1"})
            given.restart_as("new")
            learned.shutdown()
            learned.socket.close()
            learned.restart_as(None)
            for _ in range(3):
                with self.assertRaisesRegex(ringd.Unavailable, f"{given.address}.* no member of the cluster ours.* new client"):
                    db.bucket("b", timeout=6).get("k")

        self.with_each_library(case)
