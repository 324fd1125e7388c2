"""The conformance cases of a client that has a proxy before it, or only one address."""

import itertools
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

import ringd

from .balancers import FILES, running_balancer
from .case import Case, concurrently
from .cluster import until
from .failures import WRITE
from .network import Exchange, Fate, forward, freeze, lose_answer, problem, refuse, replace_answer


class Proxies(Case):
    def test_answer_of_a_proxy_is_an_unknown_outcome(self) -> None:
        for status in 400, 404, 408, 409, 412, 429, 500, 502, 503, 504:
            counter = self.bucket("expiring-counter").counter(str(status))
            self.network.plan(WRITE, replace_answer(status))
            self.assertRaises(ringd.MaybeApplied, counter.increment)
            self.assertEqual(counter.get(), 1)

    def test_answer_of_a_proxy_ends_no_doubt(self) -> None:
        self.network.plan(WRITE, lose_answer, replace_answer(412))
        self.assertRaises(ringd.MaybeApplied, self.bucket("strict").put, "k", 1, if_absent=True)

    def test_answer_may_have_any_framing(self) -> None:
        def answer_with(answer: bytes) -> Fate:
            def fate(exchange: Exchange) -> None:
                exchange.client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                for byte in answer:
                    exchange.client.sendall(bytes([byte]))

            return fate

        ok = b"HTTP/1.1 200 OK\r\nConnection: close\r\n"
        chunked = ok + b"Transfer-Encoding: chunked\r\n\r\n1\r\n1\r\n1\r\n2\r\n"
        for answer in chunked + b"0\r\n\r\n", ok + b"\r\n12", b"HTTP/1.1 103 Hints\r\n\r\n" + ok + b"CONTENT-length: 2\r\n\r\n12":
            self.network.plan("GET", answer_with(answer))
            self.assertEqual(self.bucket().get("k"), 12, answer)
        for broken in chunked, ok, b"SSH-2.0\r\n":
            self.network.plan("GET", answer_with(broken))
            self.assertIsNone(self.bucket().get("k"), broken)

    def test_connection_that_a_proxy_has_closed_costs_no_attempt(self) -> None:
        def keep_alive(exchange: Exchange) -> None:
            exchange.client.sendall(exchange.deliver().replace(b"Connection: close\r\n", b""))
            exchange.client.shutdown(socket.SHUT_WR)
            is_closed.set()

        is_closed = threading.Event()
        bucket = self.connect(self.network.addresses[:1]).bucket(self.name)
        self.network.plan("GET", keep_alive)
        bucket.get("k")
        is_closed.wait()
        self.bucket().get("k")  # gives an event loop a turn
        bucket.put("k", 1)
        self.assertEqual(["Ringd-Resent" in exchange.head for exchange in self.network.seen(WRITE)], [False])

    def test_resend_waits_until_the_proxy_reaches_a_member(self) -> None:
        self.network.plan("", replace_answer(503), refuse(502), refuse(502))
        self.connect(self.network.addresses[:1]).bucket(self.name).put("k", 1)
        self.assertEqual(["Ringd-Resent" in exchange.head for exchange in self.network.seen(WRITE)], [False, True])

    def test_frozen_member_behind_a_load_balancer_fails_no_put(self) -> None:
        def serve(exchange: Exchange) -> None:
            is_health_check = exchange.head.startswith("GET /readyz")  # HAProxy has not noticed the freeze yet
            if exchange.member == self.cluster.addresses[0] and not is_health_check:
                freeze(exchange)
            elif exchange.head.startswith("GET"):
                exchange.reply(200, "ok")
            elif "ringd-resent" in exchange.head.lower():
                forward(exchange)
            else:  # so that each put depends on its only resend
                exchange.reply(504, problem("unknown"))

        self.network.plan_from("", itertools.repeat(serve))
        for name in FILES:
            with running_balancer(name, self.network.addresses) as address:
                bucket = self.connect([address], attempt_timeout=2).bucket(self.name)
                concurrently(12, lambda i: bucket.put(f"{name}{i}", i))

    def test_calls_share_a_probe(self) -> None:
        db = self.connect(self.network.addresses[:1])
        probes_at_once = []

        def answer_late(exchange: Exchange) -> None:
            for _ in range(5):  # gives the other calls time to send probes
                db.bucket(self.name).get("k")
            probes_at_once.append(len(self.network.seen("GET /healthz")))
            forward(exchange)

        self.network.plan("GET /healthz", answer_late)
        concurrently(8, lambda _: db.publish(self.name, "hello"))
        self.assertLess(probes_at_once[0], 4)  # threads may begin theirs at the same moment

    def test_neither_polls_nor_renewals_use_the_pool(self) -> None:
        db = self.connect(self.network.addresses[:1], pool_size=1)
        lock = db.bucket(self.name, type="strict").lock("job", ttl=4)
        threads = self.enterContext(ThreadPoolExecutor())
        may_answer = threading.Event()
        self.addCleanup(may_answer.set)

        def hold(exchange: Exchange) -> None:
            may_answer.wait()
            forward(exchange)

        self.network.plan("POST .*/poll|GET .*/keys/", hold, hold)
        threads.submit(db.bucket(self.name, type="watched").group("g", "r").poll, wait=0)
        until(lambda: self.network.seen("POST .*/poll"))
        self.assertTrue(lock.acquire())
        threads.submit(db.bucket(self.name).get, "k")
        until(lambda: self.network.seen("GET .*/keys/"))
        self.network.plan("")
        until(lambda: self.network.seen("PUT .*/locks/"))

    def test_failed_acquire_leaves_no_lock_taken(self) -> None:
        locks = self.bucket("strict")
        self.network.plan("POST", lose_answer, refuse(401))
        self.assertRaises(ringd.MaybeApplied, locks.lock("job", ttl=600).acquire)
        self.holding(locks.lock("job", ttl=600, wait=0), lambda _: None)
