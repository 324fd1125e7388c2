"""Runs the conformance cases with each library, and tests what only one of them has."""

import asyncio
import enum
import gc
import inspect
import json
import os
import socket
import statistics
import threading
import unittest
import uuid
import warnings
from collections.abc import Callable
from datetime import datetime, timezone
from decimal import Decimal
from typing import Any, assert_type
from unittest import mock

import ringd

from . import arguments, case, suite
from .cluster import WITHIN, running_cluster, until
from .libraries import python_asyncio
from .network import Exchange, forward, freeze, lose_answer, refuse
from .typescript import typescript


def setUpModule() -> None:
    case.Case.cluster = unittest.enterModuleContext(running_cluster(3))
    with ringd.Client(case.Case.cluster.addresses, timeout=WITHIN) as db:
        for name, options in case.TYPES.items():
            db.declare_type(name, **options)


class Python(suite.Conformance):
    library = ringd

    def test_one_connection_without_nagles_delay_serves_all_calls(self) -> None:
        host, port = self.cluster.addresses[0].split(":")
        connection = socket.create_connection((host, int(port)))
        bucket = self.connect(self.cluster.addresses[:1]).bucket(self.name)
        with mock.patch("socket.create_connection", side_effect=[connection]):
            bucket.get("k")
            bucket.put("k", 1)
        self.assertTrue(connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY))

    def test_each_method_with_parameters_gets_wrong_arguments(self) -> None:
        targets = self.targets()
        del targets["library"]
        for target, instance in targets.items():
            for name, method in inspect.getmembers(instance, inspect.ismethod):
                listed = arguments.METHODS[target].get(name, arguments.Method())
                unlisted = set(inspect.signature(method).parameters) - {*listed.arguments, *listed.options, "options", "codec"}
                self.assertTrue(name.startswith("_") or not unlisted, f"{target}.{name} {unlisted}")

    def test_value_that_put_refuses_is_no_key_or_term(self) -> None:
        bucket = self.bucket("watched")
        for value in uuid.uuid4(), datetime.now():
            self.assertRaises(TypeError, bucket.put, "k", value)
            self.assertRaisesRegex(TypeError, "key must be", bucket.get, value)
            self.assertRaisesRegex(TypeError, "idempotency_key must be", bucket.put, "k", 1, idempotency_key=value)
            self.assertRaisesRegex(TypeError, "gte must be", bucket.query, "age", gte=value)

    def test_buckets_and_locks_are_classes_that_can_be_mocked(self) -> None:
        bucket = ringd.AsyncClient().bucket("b")
        self.assertIsInstance(assert_type(bucket, ringd.AsyncBucket[Any]), ringd.AsyncBucket)
        self.assertIsInstance(assert_type(bucket.lock("l"), ringd.AsyncLock), ringd.AsyncLock)
        self.assertNotIsInstance(bucket, ringd.Bucket)
        self.assertIsInstance(self.bucket(), ringd.Bucket)
        self.assertIsInstance(self.bucket().lock("l"), ringd.Lock)
        blocking, awaited = (mock.create_autospec(kind, instance=True) for kind in (ringd.Bucket, ringd.AsyncBucket))
        blocking.get.return_value = 1
        awaited.get.return_value = 2
        self.assertEqual((blocking.get("k"), asyncio.run(awaited.get("k"))), (1, 2))
        self.assertRaises(TypeError, blocking.put, "k")

    def test_mocked_transaction_can_be_awaited(self) -> None:
        db = mock.create_autospec(ringd.AsyncClient, instance=True)
        db.transaction.return_value = 1
        self.assertEqual(asyncio.run(db.transaction(print)), 1)

    def test_enum_names_a_key_by_its_value(self) -> None:
        class Name(str, enum.Enum):
            ALICE = "alice"

        self.bucket().put(Name.ALICE, 1)
        self.assertEqual(list(self.bucket().keys()), ["alice"])

    def test_decimal_keeps_its_digits(self) -> None:
        bucket = self.bucket("strict")
        bucket.put("k", [Decimal("0.1000000000000000000001")])
        bucket.update("k", lambda old: [Decimal(str(old[0])) + 1])
        self.assertRaises(ValueError, bucket.put, "k", Decimal("NaN"))
        self.assertEqual(bucket.read("k").siblings[0].data, b"[1.1000000000000000000001]")

    def test_stored_numbers_behave_like_floats(self) -> None:
        self.bucket(codec=ringd.TEXT).put("k", "[1.50,2.50]")
        self.assertEqual(str(self.bucket().update("k", statistics.mean)), "2.0")

    def test_transaction_takes_a_patch_as_it_is_at_the_call(self) -> None:
        bucket = self.bucket("strict")
        bucket.put_many({"a": {}, "b": {}})

        def rank(tx: ringd.Transaction) -> None:
            patch = {"rank": 0}
            for key in "a", "b":
                patch["rank"] += 1
                tx.patch(bucket, key, patch)

        self.db.transaction(rank)
        self.assertEqual(bucket.get_many(["a", "b"]), [{"rank": 1}, {"rank": 2}])

    def test_coroutine_function_is_refused(self) -> None:
        async def work(_: object) -> None:
            pass

        self.assertRaisesRegex(TypeError, "AsyncClient", self.db.transaction, work)

    def test_client_that_is_closed_or_forgotten_leaves_no_thread(self) -> None:
        before = set(threading.enumerate())
        closed, forgotten = (ringd.Client(self.cluster.addresses, timeout=WITHIN) for _ in range(2))
        closed.ping()
        forgotten.ping()
        threads = [thread for thread in set(threading.enumerate()) - before if thread.name == "ringd"]
        self.assertEqual(len(threads), 2)
        closed.close()
        del forgotten
        with warnings.catch_warnings(action="ignore", category=ResourceWarning):
            until(lambda: gc.collect() >= 0 and not any(thread.is_alive() for thread in threads))

    def test_both_sides_of_a_fork_get_their_own_answers(self) -> None:
        with ringd.Client(self.cluster.addresses[0], timeout=WITHIN) as db:
            bucket = db.bucket(self.name, codec=ringd.TEXT)
            bucket.put_many({"parent": "parent", "child": "child"})
            strict = self.bucket("strict")
            strict.put("k", 1)
            child = os.fork()
            side = "parent" if child else "child"
            answers = set()
            try:
                strict.put("k", 2)
                answers = {assert_type(bucket.get(side), str | None) for _ in range(200)}
            finally:
                if not child:
                    os._exit(answers != {"child"})
            self.assertEqual((answers, os.waitpid(child, 0)[1]), ({"parent"}, 0))
            self.assertEqual(len(set(self.series_sent())), 2)


class Asyncio(suite.Conformance):
    @classmethod
    def setUpClass(cls) -> None:
        cls.library = cls.enterClassContext(python_asyncio())

    def test_cancelled_call_frees_its_connection(self) -> None:
        async def cancel_and_go_on() -> None:
            async with ringd.AsyncClient(self.network.addresses[0], pool_size=1, timeout=WITHIN) as db:
                bucket = db.bucket(self.name, codec=ringd.TEXT)
                self.network.plan("GET", freeze)
                stuck = asyncio.create_task(bucket.get("k"))
                await asyncio.to_thread(lambda: until(lambda: self.network.seen("GET")))
                stuck.cancel()
                await bucket.put("k", "v")
                self.assertEqual([assert_type(entry.value, str | None) async for entry in bucket.range()], ["v"])

        asyncio.run(cancel_and_go_on())

    def test_cancelled_acquire_leaves_no_lock_taken(self) -> None:
        is_cancelled, is_delivered = threading.Event(), threading.Event()

        def arrive_late(exchange: Exchange) -> None:
            is_cancelled.wait()
            try:
                forward(exchange)
            finally:
                is_delivered.set()

        async def cancel() -> None:
            async with ringd.AsyncClient(self.network.addresses, timeout=WITHIN, attempt_timeout=WITHIN) as db:
                acquiring = asyncio.create_task(db.bucket(self.name, type="strict").lock("job", ttl=600).acquire())
                await asyncio.to_thread(lambda: until(lambda: self.network.seen("POST")))
                acquiring.cancel()
                await db.bucket(self.name).get("k")  # gives a release that does not wait a head start
                is_cancelled.set()
                with self.assertRaises(asyncio.CancelledError):
                    await acquiring

        self.network.plan("POST", arrive_late)
        asyncio.run(cancel())
        is_delivered.wait()
        self.holding(self.bucket("strict").lock("job", ttl=600, wait=0), lambda _: None)

    def test_transaction_with_a_task_that_it_does_not_await_writes_nothing(self) -> None:
        async def transfer_carelessly(lets_task_start: bool) -> None:
            async with ringd.AsyncClient(self.network.addresses, timeout=WITHIN) as db:
                bucket = db.bucket(self.name, type="strict")
                tasks = []

                async def credit(tx: ringd.AsyncTransaction) -> None:
                    tx.put(bucket, "to", (await tx.get(bucket, "to") or 0) + 1)

                async def transfer(tx: ringd.AsyncTransaction) -> None:
                    tx.put(bucket, "from", -1)
                    tasks.append(asyncio.create_task(credit(tx)))
                    if lets_task_start:
                        await asyncio.sleep(0)

                with self.assertRaisesRegex(ValueError, "function has ended"):
                    await db.transaction(transfer)
                self.assertIsInstance(tasks[0].exception(), ValueError)

        for lets_task_start in False, True:
            asyncio.run(transfer_carelessly(lets_task_start))
        self.assertEqual(self.bucket("strict").get_many(["from", "to"]), [None, None])

    def test_timeouts_raise_no_cancellation(self) -> None:
        async def time_out(db: ringd.AsyncClient) -> None:
            with self.assertRaises(ringd.Unavailable):
                await db.bucket(self.name).get("k")
            with self.assertRaises(TimeoutError):
                async with asyncio.timeout(0):
                    await asyncio.Event().wait()

        async def compete() -> None:
            async with ringd.AsyncClient(self.network.addresses[0], pool_size=1, timeout=0.4) as db:
                await asyncio.gather(time_out(db), time_out(db))

        self.network.frozen = set(self.cluster.addresses)
        asyncio.run(compete())


class TypeScript(suite.Conformance):
    none_means_default = True

    @classmethod
    def setUpClass(cls) -> None:
        cls.library = cls.enterClassContext(typescript())

    def holding(self, lock: Any, work: Callable[[Any], Any]) -> Any:
        return lock.run(work)

    def terms_of_the_language(self) -> list[Any]:
        return [datetime(2030, 1, 2, tzinfo=timezone.utc)]

    def test_term_in_place_of_the_options_is_refused(self) -> None:
        terms: list[Any] = [3, "a", [], None, datetime.now()]
        for term in terms:
            self.assertRaisesRegex(ValueError, "options must be an object with any of .*equal", self.bucket().query, "age", term)

    def test_null_is_no_term_and_no_condition(self) -> None:
        self.assertRaisesRegex(ValueError, "equal is null", self.bucket().query, "age", {"equal": None})
        self.assertRaisesRegex(ValueError, "ifMatch is null", self.bucket().put, "k", 1, {"ifMatch": None})

    def test_update_does_not_replace_a_value_with_null(self) -> None:
        def return_null(_: object) -> None:
            """Has a copy in bridge.mjs."""

        self.bucket().put("k", 1)
        self.assertRaisesRegex(ValueError, "returned null", self.bucket().update, "k", return_null)

    def test_set_with_a_value_points_to_put(self) -> None:
        self.assertRaisesRegex(ValueError, "use put", self.bucket().set, "k", "v")

    def test_method_can_be_the_callback_of_an_array(self) -> None:
        self.assertIsNone(self.bucket().get("k", 0, ["k"]))

    def test_entry_can_be_stringified(self) -> None:
        bucket = self.bucket("strict")
        written = bucket.put("k", {"small": 1, "large": 2**60})
        self.assertEqual(json.loads(self.library.stringify(bucket.read("k"))), {
            "key": "k", "context": written.context, "version": str(written.version), "value": {"small": 1, "large": str(2**60)},
        })

    def test_transaction_with_a_promise_that_it_does_not_await_writes_nothing(self) -> None:
        bucket = self.bucket("strict")
        self.assertRaisesRegex(ValueError, "function has ended", self.library.transfer_carelessly, self.db, bucket)
        self.assertEqual(bucket.get_many(["from", "to"]), [None, None])

    def test_typed_array_is_stored_with_all_its_bytes(self) -> None:
        bucket = self.bucket(codec=self.library.BYTES)
        for kind in "Uint8Array", "Float32Array", "DataView":
            self.library.put_view(bucket, kind, b"....12345678....", 4, 12)
            self.assertEqual(bucket.get("k"), b"12345678", kind)
        for number in 256, -1:
            self.assertRaisesRegex(ValueError, "not an array", bucket.put, "k", [number])

    def test_transaction_takes_a_patch_as_it_is_at_the_call(self) -> None:
        bucket = self.bucket("strict")
        bucket.put_many([("a", {}), ("b", {})])
        self.library.rank_with_one_patch(self.db, bucket, ["a", "b"])
        self.assertEqual(bucket.get_many(["a", "b"]), [{"rank": 1}, {"rank": 2}])

    def test_promise_is_no_value(self) -> None:
        self.assertRaisesRegex(ValueError, "Promise in the field user", self.bucket().put, "k", {"user": self.library.promised()})

    def test_nested_value_that_json_would_lose_is_refused(self) -> None:
        for kind in "nan", "map", "function", "date", "symbol", "cyclic":
            self.assertRaisesRegex(ValueError, "can't hold|circular", self.library.put_unfit_value, self.bucket(), kind)

    def test_update_does_not_guess_between_numbers_that_read_alike(self) -> None:
        self.bucket(codec=self.library.TEXT).put("k", "[1.000000000000000001,1.000000000000000002]")
        self.assertRaisesRegex(ValueError, "can't tell", self.bucket().update, "k", lambda numbers: numbers[1:])

    def test_concurrent_gets_share_a_request_and_find_the_same(self) -> None:
        def described(entry: Any) -> object:
            return type(entry) if isinstance(entry, Exception) else (entry.key, entry.context, entry.version, entry.siblings)

        for type_name in "default", "strict":
            bucket = self.bucket(type_name)
            bucket.put("a", "ü", metadata={"by": "me"}, ttl=600)
            bucket.put_many([(b"\xff", 1), ("deleted", 2)])
            bucket.delete("deleted")
            keys = ["first", "a", "a", b"\xff", "deleted", "missing", "x" * 5000]
            alone = [self.library.read_at_once(bucket, [key])[0] for key in keys]
            self.network.plan("")
            self.assertEqual(list(map(described, self.library.read_at_once(bucket, keys))), list(map(described, alone)))
            self.assertEqual([len(json.loads(batch.body)["items"]) for batch in self.network.seen("POST")], [6])

    def test_batch_that_is_answered_in_time_needs_no_further_request(self) -> None:
        def read_and_count() -> int:
            self.network.plan("")
            self.library.read_at_once(self.bucket(), list("abcdef"))
            return len(self.network.exchanges)

        until(lambda: read_and_count() == 2)  # on a busy machine, some batches are late

    def test_slow_key_delays_no_other_get(self) -> None:
        others_are_read = threading.Event()
        self.addCleanup(others_are_read.set)
        read: set[str] = set()

        def note(key: str) -> None:
            read.add(key)
            if read >= {"a", "b", "c"}:
                others_are_read.set()

        def hold(exchange: Exchange) -> None:
            others_are_read.wait()
            forward(exchange)

        self.network.plan("POST|GET .*/slow", hold, hold)
        self.library.read_at_once(self.bucket(), ["a", "b", "slow", "c"], note)
        self.assertEqual(len(self.network.seen("POST")), 1)

    def test_key_that_fails_in_a_batch_is_not_taken_for_missing(self) -> None:
        self.bucket().put_many([("a", 1), ("b", 2), ("c", 3)])
        failed = {"error": {"status": 503, "kind": "unavailable", "detail": "1 of 2 owners answered"}}
        self.network.plan("POST", lambda exchange: exchange.reply(200, {"results": [failed, failed]}))
        entries = self.library.read_at_once(self.connect(self.network.addresses).bucket(self.name), ["a", "b", "c"])
        self.assertEqual(([entry.value for entry in entries], len(self.network.seen("POST"))), ([1, 2, 3], 1))

    def test_gets_of_a_failed_batch_are_sent_alone(self) -> None:
        self.bucket().put_many([("a", 1), ("b", 2), ("c", 3)])
        for fate in refuse(400), refuse(429), lose_answer:
            self.network.plan("POST", fate)
            entries = self.library.read_at_once(self.connect(self.network.addresses).bucket(self.name), ["a", "b", "c"])
            self.assertEqual(([entry.value for entry in entries], len(self.network.seen("POST"))), ([1, 2, 3], 1))

    def test_signal_ends_a_loop_that_waits(self) -> None:
        bucket = self.bucket("watched")
        for changes in bucket.changes, bucket.group("g", "r").changes:
            self.assertRaisesRegex(RuntimeError, "aborted", list, changes(signal=self.library.abort_soon()))
