"""The conformance cases in which nothing fails."""

import json
import math
import os
from datetime import datetime, timedelta, timezone
from typing import Any

import ringd

from .case import Case, concurrently, union
from .cluster import until

LARGE = 2**63 - 1
ODD_KEYS: list[str | bytes] = [".", "..", "a/b", "a//../b/", "%2F", "100%", "a b+c&d=?#;", "ü😀", "\0\n", b"\xff\xfe"]


class Operations(Case):
    def test_values_of_each_codec(self) -> None:
        document = {"large": [LARGE, -LARGE, 2**53 + 1], "text": f'"\\ {LARGE}', "float": 0.12345678901234566, "none": None}
        samples: list[tuple[dict[str, Any], list[Any]]] = [
            ({}, [document, "ü", 0, False, [], LARGE]),
            ({"codec": self.library.TEXT}, ["", "\ufeffü\n"]),
            ({"codec": self.library.BYTES}, [b"", bytes(range(256)) * 1000]),
        ]
        for options, values in samples:
            bucket = self.bucket(**options)
            for value in values:
                bucket.put("k", value)
                self.assertEqual([bucket.get("k"), *bucket.get_many(["k"])], [value, value])

    def test_any_key(self) -> None:
        bucket = self.db.bucket(b"../\xff" + self.name.encode())
        for i, key in enumerate(ODD_KEYS):
            bucket.put(key, i)
        self.assertEqual(bucket.get_many(ODD_KEYS), list(range(len(ODD_KEYS))))
        listed = list(bucket.keys())
        self.assertEqual([os.fsencode(key) for key in listed], sorted(map(os.fsencode, ODD_KEYS)))
        for key in listed:
            self.assertEqual([entry.value for entry in bucket.range(start=key, limit=1)], [bucket.get(key)])
            bucket.delete(key)
        self.assertEqual(list(bucket.keys()), [])

    def test_dots_make_no_path_segment(self) -> None:
        self.network.plan("PUT")
        self.bucket().put("..", 1)
        self.assertEqual(len(self.network.seen("PUT .*/keys/%2E%2E")), 1)

    def test_lone_large_negative_integer_keeps_its_digits(self) -> None:
        self.bucket().put("k", [-LARGE])
        self.assertEqual(self.bucket().get("k"), [-LARGE])

    def test_missing_key_is_no_error_but_missing_type_is(self) -> None:
        self.assertIsNone(self.bucket().get("k"))
        self.bucket().delete("k")
        self.assertRaises(ringd.NotFound, self.bucket("missing").get, "k")

    def test_mistakes(self) -> None:
        self.assertRaises(ringd.InvalidRequest, self.bucket().put, "", 1)
        self.assertRaises(ringd.InvalidRequest, self.bucket().put, "k", 1, ttl=0)
        self.assertRaises(ringd.InvalidRequest, self.bucket(quorums={"w": 9}).put, "k", 1)
        self.assertRaises(ringd.InvalidRequest, self.connect(self.cluster.addresses).bucket(self.name).put, "k", "x" * 2**21)
        self.assertRaises(ValueError, self.bucket().put, "k", math.inf)
        self.assertRaises(ValueError, self.bucket().put, "k", 1, if_absent=True, context="")
        self.assertRaises(ValueError, self.bucket().put_many, [("k", 1), ("k", 2)])
        self.assertRaises(ValueError, self.library.Client, "http://127.0.0.1:1", user="u", password="p")
        self.assertRaises(ValueError, self.library.Client, "")
        self.db.close()
        self.assertRaisesRegex(RuntimeError, "closed", self.bucket().get, "k")

    def test_declared_type(self) -> None:
        for _ in range(2):
            self.db.declare_type("declared", last_write_wins=True, ordered=True, ttl=60)
        self.assertRaises(ringd.Conflict, self.db.declare_type, "declared", ordered=True, ttl=61)

    def test_quota_refusal_is_not_retried(self) -> None:
        self.db.declare_type("limited", last_write_wins=True, bytes_max=1)
        bucket = self.bucket("limited")

        def put() -> None:
            self.network.plan("PUT")
            bucket.put("k", 1)

        with self.assertRaises(ringd.InvalidRequest) as raised:
            until(put)
        self.assertEqual((raised.exception.field, len(self.network.seen("PUT"))), ("quota", 1))
        self.assertRaises(ringd.MaybeApplied, until, lambda: bucket.put("k", 1, idempotency_key="used before") and None)

    def test_metadata_even_if_too_long_for_a_header(self) -> None:
        for metadata in {"a b": "ü&=+", "empty": ""}, {"long": "ü" * 1000}:
            self.bucket().put("k", 1, metadata=metadata)
            self.assertEqual(self.bucket().read("k").siblings[0].metadata, metadata)

    def test_siblings(self) -> None:
        plain, merging = self.bucket(), self.bucket(merge=union)
        context = plain.read("k").context
        plain.put("k", ["milk"], context=context)
        plain.put("k", ["eggs"], context=context)
        self.assertRaises(ringd.SiblingsError, plain.get, "k")
        self.assertCountEqual(plain.read("k").values, [["milk"], ["eggs"]])
        merging.update("k", lambda cart: cart + ["tea"])
        self.assertEqual(plain.get("k"), ["eggs", "milk", "tea"])

    def test_batch_finds_the_same_values_as_single_gets(self) -> None:
        bucket, texts = self.bucket(), self.bucket(codec=self.library.TEXT)
        stored = ["null", '"text"', f' {{"a":\n-{LARGE}, "b": [ 9007199254740993,\t1.50]}} ', "[" * 60 + "]" * 60]
        keys = [str(i) for i in range(len(stored))]
        texts.put_many(list(zip(keys, stored)))
        absent = bucket.read("same").context
        for key, value in ("same", 1), ("same", 1), ("differ", 1), ("differ", 2):
            bucket.put(key, value, context=absent)
        with self.assertRaises(ringd.BatchError) as raised:
            bucket.get_many([*keys, "same", "missing", "differ"])
        *values, differ = raised.exception.results
        self.assertEqual(values, [*map(json.loads, stored), 1, None])
        self.assertEqual(values[:-2], [bucket.get(key) for key in keys])
        self.assertIsInstance(differ, ringd.SiblingsError)
        self.assertEqual(len(self.network.seen(r"POST .*/batch/get\?json=true")), 1)

    def test_conditions(self) -> None:
        bucket = self.bucket("strict")
        self.assertRaises(ringd.ConditionFailed, bucket.put, "k", 0, if_exists=True)
        first = bucket.put("k", 1, if_absent=True)
        self.assertRaises(ringd.ConditionFailed, bucket.put, "k", 0, if_absent=True)
        second = bucket.put("k", 2, if_match=first.context)
        self.assertRaises(ringd.ConditionFailed, bucket.delete, "k", if_match=first.context)
        self.assertEqual((bucket.get("k"), bucket.read("k").version), (2, second.version))
        bucket.delete("k", if_match=second.context)
        self.assertIsNone(bucket.get("k"))

    def test_expiry(self) -> None:
        tomorrow = datetime.now(timezone.utc).replace(microsecond=0) + timedelta(days=1)
        strict = self.bucket("strict")
        self.assertFalse(strict.expire("k", 60))
        for bucket in self.bucket(), strict:
            bucket.put("k", 1, expires_at=tomorrow, metadata={"by": "me"})
            bucket.update("k", lambda n: n + 1)
            [kept] = bucket.read("k").siblings
            self.assertEqual((kept.data, kept.expires_at, kept.metadata), (b"2", tomorrow, {"by": "me"}))
        self.assertTrue(strict.expire("k", 3600))
        self.assertAlmostEqual((tomorrow - strict.read("k").siblings[0].expires_at) / timedelta(hours=1), 23, delta=0.1)
        strict.expire("k", math.inf)
        self.assertIsNone(strict.read("k").siblings[0].expires_at)

    def test_each_renewal_of_a_session_is_one_request(self) -> None:
        sessions = self.bucket("strict", codec=self.library.TEXT)
        sessions.put("k", "not JSON", metadata={"by": "me"})
        self.network.plan("")
        self.assertEqual(concurrently(12, lambda _: sessions.expire("k", 600)), [True] * 12)
        self.assertEqual(len(self.network.seen(".*/keys/")), 12)
        [kept] = sessions.read("k").siblings
        self.assertEqual((kept.data, kept.metadata, kept.content_type[:10]), (b"not JSON", {"by": "me"}, "text/plain"))
        self.assertIsNotNone(kept.expires_at)

    def test_concurrent_updates_of_a_strict_key(self) -> None:
        bucket = self.bucket("strict")
        self.assertCountEqual(concurrently(8, lambda _: bucket.update("k", lambda n: (n or 0) + 1)), range(1, 9))
        bucket.update("k", lambda _: self.library.DELETE)
        self.assertEqual(bucket.read("k").siblings, [])

    def test_patch(self) -> None:
        bucket = self.bucket("strict")
        take = self.library.Patch().require("/stock", ">=", 2).increment("/stock", -2).append("/log", LARGE)
        self.assertRaises(ringd.NotFound, bucket.patch, "k", take)
        bucket.patch("k", self.library.Patch().set_default("", {"stock": 3, "old": 1}).set("/log", []).remove("/old"))
        self.assertEqual(bucket.patch("k", take), {"stock": 1, "log": [LARGE]})
        self.assertRaises(ringd.ConditionFailed, bucket.patch, "k", take)
        self.assertEqual(bucket.patch("k", {"log": None}), {"stock": 1})

    def test_batches_and_pages_above_the_members_limits(self) -> None:
        bucket = self.bucket()
        keys = [f"{i:04}" for i in range(1010)]
        bucket.put_many([(key, key) for key in keys])
        self.assertEqual(list(bucket.keys(reverse=True, limit=1005)), keys[:4:-1])
        bucket.delete_many(["missing", *keys[:150]])
        self.assertEqual(bucket.get_many(keys), [None] * 150 + list[Any](keys[150:]))

    def test_batch_reports_each_failed_item(self) -> None:
        for bucket in self.bucket(), self.bucket("strict"):
            for send, items in (bucket.delete_many, ["a", "", "b"]), (bucket.put_many, [("a", 1), ("", 2), ("b", 3)]):
                with self.assertRaises(ringd.BatchError) as raised:
                    send(items)
                self.assertEqual([e and type(e) for e in raised.exception.results], [None, ringd.InvalidRequest, None])
            self.assertEqual(bucket.get_many(["a", "b"]), [1, 3])

    def test_query(self) -> None:
        bucket = self.bucket("watched")
        bucket.put_many([(f"k{age}", {"age": age}) for age in (9, 10, 11)])
        self.assertEqual([entry.value for entry in bucket.query("age", gt=9, lte=11)], [{"age": 10}, {"age": 11}])
        self.assertEqual([entry.key for entry in bucket.query("age", gte=9, lt=11, reverse=True)], ["k10", "k9"])
        self.assertEqual([entry.key for entry in bucket.query("age", equal=[9, 11])], ["k9", "k11"])
        self.assertEqual(list(bucket.query("age", equal=[])), [])

    def test_data_types(self) -> None:
        counter = self.bucket("counter").counter("..")
        self.assertEqual((counter.get(), counter.increment(2**54), counter.increment()), (0, 2**54, 2**54 + 1))
        tags = self.bucket("set").set("k")
        tags.add("a", "b", "", b"\xff")
        tags.remove("a", b"\xff", "missing")
        self.assertEqual((list(tags.members()), tags.size(), tags.has(""), tags.has("a")), (["", "b"], 2, True, False))
        tags.clear()
        self.assertEqual(tags.size(), 0)
        for single, values in (self.bucket("register").register("k"), ("a", "")), (self.bucket("flag").flag("k"), (True, False)):
            self.assertFalse(single.get())
            for value in values:
                single.set(value)
                self.assertEqual(single.get(), value)
        visitors = self.bucket("hll").hll("k")
        visitors.add("a", "b", "a")
        self.assertEqual(visitors.size(), 2)

    def test_map(self) -> None:
        user = self.bucket("map").map("k")
        user.counter("x").increment(2)
        user.flag("x").set(True)
        user.set("__proto__").add("a", "b")
        user.set("__proto__").remove("a")
        user.map("address").register("city").set("Oslo")
        value = user.get()
        self.assertEqual((value.counters, value.flags, value.sets), ({"x": 2}, {"x": True}, {"__proto__": ["b"]}))
        for address in value.maps["address"], user.map("address").get():
            self.assertEqual(address.registers, {"city": "Oslo"})

    def test_transaction_runs_again_if_a_read_is_outdated(self) -> None:
        bank = self.bucket("strict")
        bank.put("a", 1)
        interruptions = [2, 3]

        def move(tx: Any) -> Any:
            amount = tx.get(bank, "a")
            if interruptions:
                bank.put("a", interruptions.pop(0))
            if tx.get(bank, "b") is None and amount == 1:
                raise KeyError("this rests on an outdated read")
            tx.delete(bank, "a")
            tx.put(bank, "b", amount)
            return [tx.get(bank, "a"), tx.get(bank, "b")]

        self.assertEqual(self.db.transaction(move), [None, 3])
        self.assertEqual(bank.get_many(["a", "b"]), [None, 3])

    def test_transaction_reads_many_keys_in_one_request(self) -> None:
        bank = self.bucket("strict")
        bank.put_many([("a", 1), ("b", 2), ("c", 3)])
        interruptions = [20]

        def total(tx: Any) -> Any:
            tx.delete(bank, "c")
            tx.put(bank, "d", 4)
            values = tx.get_many(bank, ["a", "b", "c", "d", "missing", "a"])
            if interruptions:
                bank.put("b", interruptions.pop())
            return [*values, tx.get(bank, "b"), *tx.get_many(bank, [])]

        self.network.plan("")
        self.assertEqual(self.db.transaction(total), [1, 20, None, 4, None, 1, 20])
        self.assertEqual(len(self.network.seen("GET .*/keys/|POST .*/batch/get")), 2)
        self.assertRaises(ringd.InvalidRequest, self.db.transaction, lambda tx: tx.get_many(bank, ["a", ""]))

    def test_transaction_keeps_the_metadata_and_expiry_of_what_it_has_read(self) -> None:
        bucket = self.bucket("strict")
        read = ["kept", "twice", "given", "cleared", "deleted"]
        for key in *read, "unread":
            bucket.put(key, 0, ttl=600, metadata={"by": "me"})

        def rewrite(tx: Any) -> None:
            tx.get_many(bucket, read)
            tx.put(bucket, "twice", 1, ttl=math.inf, metadata={"by": "you"})
            tx.delete(bucket, "deleted")
            for key in "kept", "twice", "deleted", "unread":
                tx.put(bucket, key, 2)
            tx.put(bucket, "given", 2, ttl=math.inf, metadata={"n": 1})
            tx.put(bucket, "cleared", 2, keep_ttl=False, metadata={})

        self.db.transaction(rewrite)
        found = {entry.key: (entry.siblings[0].metadata, bool(entry.siblings[0].expires_at)) for entry in bucket.range()}
        self.assertEqual(found, {
            "kept": ({"by": "me"}, True), "twice": ({"by": "you"}, False), "given": ({"n": "1"}, False),
            **dict.fromkeys(["cleared", "deleted", "unread"], ({}, False)),
        })

    def test_failed_transaction_writes_nothing(self) -> None:
        bank = self.bucket("strict")
        bank.put("a", 1)

        def overdraw(tx: Any) -> None:
            tx.put(bank, "b", 2)
            tx.patch(bank, "a", self.library.Patch().increment("", -2).require("", ">=", 0))

        def give_up(tx: Any) -> None:
            tx.put(bank, "b", [tx.get(bank, "a"), tx.get(bank, "b")])
            raise KeyError("no")

        self.assertRaises(ringd.ConditionFailed, self.db.transaction, overdraw)
        self.assertRaises(KeyError, self.db.transaction, give_up)
        self.assertEqual(bank.get_many(["a", "b"]), [1, None])

    def test_failed_transaction_does_not_ask_for_the_result_of_its_patch(self) -> None:
        bank = self.bucket("strict")
        bank.put_many([("a", 1), ("b", 2), ("c", 3)])

        def give_up(tx: Any) -> None:
            tx.get_many(bank, ["a", "b"])
            tx.patch_and_get(bank, "c", self.library.Patch().increment(""))
            raise KeyError("no")

        self.assertRaises(KeyError, self.db.transaction, give_up)
        [check] = self.network.seen("POST /v1/transactions")
        self.assertEqual(json.loads(check.body)["operations"], [])
        self.assertEqual(bank.get("c"), 3)

    def test_feed_resumes_at_a_saved_position(self) -> None:
        bucket = self.bucket("watched", quorums={"w": "all"})
        bucket.put("old", 1)
        saved: list[str] = []
        self.assertEqual({change.key for change in bucket.changes(follow=False, on_position=saved.append)}, {"old"})
        bucket.delete("old")
        self.assertIn(("deleted", "old"), ((c.kind, c.key) for c in bucket.changes(position=saved[-1], follow=False)))

    def test_deletion_in_a_feed_has_a_later_version(self) -> None:
        bucket = self.bucket("strict-watched")
        written = bucket.put("k", 1)
        readers = bucket.changes(), bucket.group("g", "r").changes()
        for changes in readers:
            self.assertGreaterEqual(next(changes).version, written.version)
        bucket.delete("k")
        for changes in readers:
            self.assertGreater(next(change for change in changes if change.kind == "deleted").version, written.version)

    def test_group_acknowledges_only_what_was_handled(self) -> None:
        bucket = self.bucket("watched", quorums={"w": "all"})
        bucket.put("k", 1)
        reader = bucket.group("g", "r")
        self.assertEqual(next(reader.changes()).value, 1)
        reader.leave()
        self.assertEqual({change.key for change in reader.changes(follow=False)}, {"k"})
        reader.leave()
        self.assertEqual(reader.poll(wait=0), [])
        reader.leave()

    def test_lock_renews_itself(self) -> None:
        locks = self.bucket("strict")
        other = locks.lock("job", wait=0)

        def work(lock: Any) -> Any:
            self.assertRaises(ringd.ConditionFailed, self.holding, other, lambda _: None)
            until(lambda: len(self.network.seen("PUT .*/locks/")) > 3)  # the first lease has ended by then
            self.assertEqual((lock.held, other.acquire()), (True, False))
            return lock.token

        token = self.holding(locks.lock("job", ttl=4), work)
        self.assertGreater(self.holding(other, lambda lock: lock.token), token)

    def test_service(self) -> None:
        self.assertEqual(self.db.call("accounts", "book", self.name, LARGE, exactly_once=False), LARGE)
        with self.assertRaises(ringd.ServiceError) as raised:
            self.db.call("accounts", "book", "..", -1)
        self.assertEqual(raised.exception.code, "no-funds")

    def test_requests_beyond_the_pool_and_beside_a_stream(self) -> None:
        db = self.connect(self.cluster.addresses[:1], pool_size=1)
        events = db.subscribe(self.name)
        next(events)
        bucket = db.bucket(self.name)
        concurrently(16, lambda i: bucket.put(str(i), i))
        self.assertEqual(concurrently(16, lambda i: bucket.get(str(i))), list(range(16)))
