"""The conformance cases in which requests or answers get lost, come late, or are refused."""

import itertools
import json
import socket
import time
from contextlib import suppress
from typing import Any

import ringd

from .case import Case
from .cluster import until
from .network import Exchange, forward, freeze, lose_answer, lose_request, problem, refuse

WRITE = "PUT|POST|PATCH|DELETE"
ALWAYS = 1000  # more attempts than a case makes


class Failures(Case):
    def retried(self, write: Any, *args: Any, **options: Any) -> Any:
        """Makes a write whose first answer is lost."""
        self.network.plan(WRITE, lose_answer)
        result = write(*args, **options)
        self.assertGreater(len({exchange.member for exchange in self.network.seen(WRITE)}), 1)
        return result

    def delay_next_write(self) -> list[Exchange]:
        """Keeps the next write's first attempt, as a frozen member does. The case delivers it later."""
        delayed: list[Exchange] = []
        self.network.plan(WRITE, delayed.append)
        return delayed

    def test_lost_answer_doubles_nothing(self) -> None:
        strict = self.bucket("strict")
        self.retried(strict.put, "k", 1, if_absent=True)
        self.retried(strict.update, "k", lambda n: n + 1)
        self.retried(self.db.transaction, lambda tx: tx.put(strict, "k", tx.get(strict, "k") + 1))
        self.assertEqual(self.retried(strict.patch, "k", self.library.Patch().increment("")), 4)
        self.assertTrue(self.retried(strict.expire, "k", 600))
        self.assertEqual([self.retried(strict.insert, 1, prefix="new/")], list(strict.keys(prefix="new/")))
        self.assertEqual(self.retried(self.bucket("counter").counter("k").increment), 1)
        self.assertEqual(self.retried(self.db.call, "accounts", "book", self.name, 5), 5)
        self.retried(self.holding, strict.lock("job", wait=0, ttl=600), lambda _: None)
        self.retried(self.bucket().put, "k", 1, context="")
        self.assertEqual(self.bucket().read("k").values, [1])

    def test_late_put_does_not_undo_a_logout(self) -> None:
        for bucket in map(self.bucket, ["default", "lww", "strict"]):
            single = self.delay_next_write()
            bucket.put("a", "alice")
            batch = self.delay_next_write()
            bucket.put_many([("b", "bob")])
            bucket.delete_many(["a", "b"])
            for exchange in single + batch:
                exchange.deliver()
            self.assertEqual(bucket.get_many(["a", "b"]), [None, None])

    def test_late_deletion_or_expiry_spares_a_newer_value(self) -> None:
        for type in "default", "lww", "strict":
            bucket = self.bucket(type)
            expiry = [(bucket.expire, ["k", 600])] if type == "strict" else []
            for write, args in (bucket.delete, ["k"]), (bucket.delete_many, [["k"]]), *expiry:
                bucket.put("k", "old")
                delayed: list[Exchange] = []
                self.network.plan("DELETE|PATCH|POST .*/delete", delayed.append)
                write(*args)
                bucket.put("k", "new")
                delayed[0].deliver()
                self.assertEqual([(s.data, s.expires_at) for s in bucket.read("k").siblings], [(b'"new"', None)])

    def test_late_change_of_a_set_undoes_nothing(self) -> None:
        tags = self.bucket("set").set("k")
        for first, second, expected in (tags.add, tags.remove, False), (tags.remove, tags.add, True):
            second("a")
            delayed = self.delay_next_write()
            first("a")
            second("a")
            delayed[0].deliver()
            self.assertEqual(tags.has("a"), expected)

    def test_retried_removal_spares_a_later_addition(self) -> None:
        tags = self.bucket("set").set("k")

        def add_meanwhile(exchange: Exchange) -> None:
            exchange.deliver()
            with ringd.Client(self.cluster.addresses) as other:
                other.bucket(self.name, type="set").set("k").add("a")

        for elements in ["a"], ["a", "b"]:
            tags.add(*elements)
            self.network.plan(WRITE, add_meanwhile)
            with suppress(ringd.MaybeApplied):
                tags.remove(*elements)
            self.assertEqual((len(self.network.seen(WRITE)), list(tags.members())), (2, ["a"]))

    def test_refused_write_is_not_applied_later(self) -> None:
        bucket = self.bucket("strict")
        take = self.library.Patch().require("", ">", 0).increment("", -1)
        bucket.put("empty", 0)
        for key, refusal in ("empty", ringd.ConditionFailed), ("missing", ringd.NotFound):
            delayed = self.delay_next_write()
            self.assertRaises(refusal, bucket.patch, key, take)
            bucket.put(key, 5)
            delayed[0].deliver()
            self.assertEqual(bucket.get(key), 5)

    def test_retry_does_not_undo_a_logout_by_another_client(self) -> None:
        def log_out_meanwhile(exchange: Exchange) -> None:
            exchange.deliver()
            with ringd.Client(self.cluster.addresses) as other:
                other.bucket(self.name, type="lww").delete("k")

        self.network.plan(WRITE, log_out_meanwhile)
        self.assertRaises(ringd.MaybeApplied, self.bucket("lww").put, "k", "alice")
        self.assertIsNone(self.bucket("lww").get("k"))

    def test_plain_put_is_resent_once(self) -> None:
        self.network.plan(WRITE, refuse(503), refuse(502), refuse(503), lose_request)
        self.assertRaises(ringd.MaybeApplied, self.bucket().put, "k", 1)
        self.assertEqual(["Ringd-Resent" in exchange.head for exchange in self.network.seen(WRITE)], [False, False, True, True])

    def test_write_that_members_cannot_recognize_is_not_retried(self) -> None:
        for write in [
            self.bucket("expiring-counter").counter("k").increment,
            self.bucket("map").map("k").counter("n").increment,
            self.bucket("set").set("k").clear,
            lambda: self.db.publish(self.name, "hello"),
        ]:
            self.network.plan(WRITE, refuse(503), lose_answer)
            self.assertRaises(ringd.MaybeApplied, write)
            self.assertEqual(len(self.network.seen(WRITE)), 2)

    def test_unknown_outcome_outlasts_refusals_and_can_be_settled(self) -> None:
        counter = self.bucket("counter").counter("k")
        self.network.plan(WRITE, lose_answer, refuse(409), refuse(401))
        with self.assertRaises(ringd.MaybeApplied) as raised:
            counter.increment()
        key = raised.exception.idempotency_key
        self.network.plan(WRITE, refuse(429, "Retry-After: 999\r\n"))
        self.assertRaises(ringd.MaybeApplied, counter.increment, 1, idempotency_key=key)
        self.assertEqual(counter.increment(1, idempotency_key=key), 1)

    def test_lasting_error_is_retried_only_if_it_is_a_refusal(self) -> None:
        counter = self.bucket("counter").counter("k")
        self.network.plan(WRITE, lambda exchange: exchange.reply(504, problem("unknown", lasting=True)))
        self.assertRaises(ringd.MaybeApplied, counter.increment)
        self.network.plan(WRITE, lambda exchange: exchange.reply(503, problem("unavailable", lasting=True)))
        self.assertEqual(counter.increment(), 1)

    def test_dead_member(self) -> None:
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        dead = f"127.0.0.1:{closed.getsockname()[1]}"
        counter = self.connect([dead, self.cluster.addresses[0]]).bucket(self.name, type="map").map("k").counter("n")
        self.assertEqual([counter.increment() for _ in range(3)], [1, 2, 3])
        self.assertRaises(ringd.Unavailable, self.connect([dead], timeout=0.2).bucket(self.name).put, "k", 1)

    def test_frozen_member(self) -> None:
        self.network.frozen = {self.cluster.addresses[0]}
        bucket = self.connect(self.network.addresses, attempt_timeout=1).bucket(self.name, type="strict")
        for i in range(4):
            bucket.put("k", i)
            self.assertEqual(bucket.get("k"), i)
        self.assertIn(self.cluster.addresses[0], [exchange.member for exchange in self.network.exchanges])

    def test_deadline(self) -> None:
        self.network.plan("", *[freeze] * ALWAYS)
        self.assertRaises(ringd.MaybeApplied, self.bucket(timeout=1).put, "k", 1)
        self.assertRaises(ringd.Unavailable, self.bucket(timeout=0.2).get, "k")

    def test_truncated_answer_is_not_a_value(self) -> None:
        self.bucket().put("k", 12345)
        self.network.plan("GET", lambda exchange: exchange.client.sendall(exchange.deliver()[:-2]))
        self.assertEqual(self.bucket().get("k"), 12345)

    def test_retry_after(self) -> None:
        self.network.plan(WRITE, refuse(429, "Retry-After: 1\r\n"))
        began = time.monotonic()
        self.bucket().put("k", 1)
        self.assertGreaterEqual(time.monotonic() - began, 1)

    def test_retry_budget(self) -> None:
        bucket = self.bucket()
        self.network.plan("GET", *[refuse(429), forward] * ALWAYS)
        with self.assertRaises(ringd.Unavailable):
            for _ in range(120):
                bucket.get("k")
        self.assertGreater(len(self.network.seen("GET")), 200)

    def test_batch_retries_only_its_failed_items(self) -> None:
        results = [{}, problem("unavailable"), problem("unknown")]
        self.network.plan(WRITE, lambda exchange: exchange.reply(200, {"results": results}))
        self.bucket().put_many([("a", 1), ("b", 2), ("c", 3)])
        sent = [(len(json.loads(batch.body)["items"]), "Ringd-Resent" in batch.head) for batch in self.network.seen(WRITE)]
        self.assertEqual(sent, [(3, False), (1, False), (1, True)])
        self.assertEqual(self.bucket().get_many(["a", "b", "c"]), [None, 2, 3])

    def test_feed_continues_after_a_broken_connection(self) -> None:
        bucket = self.bucket("watched")

        def break_and_write(_: str) -> None:
            if not self.network.seen("PUT"):
                self.network.break_connections()
                bucket.put("k", "a\u2028: b")

        self.assertEqual(next(bucket.changes(from_now=True, on_position=break_and_write)).value, "a\u2028: b")

    def test_reader_keeps_its_share_only_while_it_runs(self) -> None:
        bucket = self.bucket("watched", quorums={"w": "all"})
        bucket.put("k", 1)
        changes = bucket.group("g", "slow").changes()
        self.assertEqual(next(changes).key, "k")
        other = self.connect(self.cluster.addresses).bucket(self.name, type="watched").group("g", "other")
        while len(self.network.seen("POST .*/renew")) < 5:  # the lease of the poll has ended by then
            self.assertEqual(other.poll(wait=1), [])
        self.db.close()
        stopped_at = time.monotonic()
        self.assertEqual(next(other.changes()).key, "k")
        self.assertLess(time.monotonic() - stopped_at, 40)

    def test_reader_asks_for_a_long_lease_if_members_renew_none(self) -> None:
        self.network.plan_from("POST .*/renew", itertools.repeat(refuse(404)))
        reader = self.bucket("watched").group("g", "r")
        reader.poll(wait=0)
        until(lambda: len(self.network.seen("POST .*/renew")) > 1)
        reader.poll(wait=0)
        reader.leave()
        self.assertEqual(["ttl=60000ms" in exchange.head for exchange in self.network.seen("POST .*/poll")], [False, True])

    def test_subscription_reports_a_gap(self) -> None:
        events = self.db.subscribe(f"{self.name}.*")
        self.assertEqual(next(events).kind, "subscribed")
        self.network.break_connections()
        self.assertEqual(next(events).kind, "gap")
        self.db.publish(f"{self.name}.a", b"\xff")
        message = next(event for event in events if event.kind == "message")
        self.assertEqual((message.topic, message.data), (f"{self.name}.a", b"\xff"))

    def test_lock_that_is_gone_at_its_release_is_lost(self) -> None:
        locks = self.bucket("strict")
        self.assertRaises(ringd.LockLost, self.holding, locks.lock("job", ttl=600), lambda _: locks.delete("job"))
        self.network.plan("DELETE", lose_answer)
        self.holding(locks.lock("job", ttl=600), lambda _: None)  # the retry finds the lock gone too

    def test_lock_that_cannot_be_renewed_is_lost(self) -> None:
        self.network.plan("PUT", *[freeze] * ALWAYS)
        lock = self.bucket("strict").lock("job", ttl=1)
        self.assertRaises(ringd.LockLost, self.holding, lock, lambda _: until(lambda: not lock.held))
