"""The conformance cases of what a web application does besides reading and writing keys."""

import json
import math
import os
import uuid
from datetime import datetime, timezone
from typing import Any

import ringd

from .case import REFUSED, Case, concurrently
from .cluster import WITHIN
from .network import Exchange, Fate, forward, lose_answer, problem


class Applications(Case):
    def all_pages(self, method: str, *arguments: Any, **options: Any) -> list[list[Any]]:
        """Reads each page with a new client, as separate web requests might."""
        pages: list[list[Any]] = []
        cursor = None
        for address in self.cluster.addresses * 3:
            bucket = self.connect([address]).bucket(self.name, type="watched")
            page = getattr(bucket, method)(*arguments, cursor=cursor, **options)
            items = page["items"] if isinstance(page, dict) else page.items  # TypeScript's page arrives as a dict
            pages.append([item if isinstance(item, str) else item.value["age"] for item in items])
            cursor = page.cursor
            if cursor is None:
                return pages
            self.assertRegex(cursor, r"^[\w-]+$")
        self.fail("the pages don't end")

    def test_pages_continue_at_their_cursors(self) -> None:
        self.bucket("watched").put_many([(f"k{i}", {"age": i // 3}) for i in range(5)] + [("other", {"age": 9})])
        self.assertEqual(self.all_pages("keys_page", prefix="k", limit=2), [["k0", "k1"], ["k2", "k3"], ["k4"]])
        self.assertEqual(self.all_pages("range_page", reverse=True, limit=4), [[9, 1, 1, 0], [0, 0]])
        self.assertEqual(self.all_pages("query_page", "age", lt=9, limit=2), [[0, 0], [0, 1], [1]])
        self.assertEqual(self.all_pages("query_page", "age", key_prefix="k", reverse=True, limit=3), [[1, 1, 0], [0, 0]])
        self.assertEqual(self.all_pages("query_page", "age", equal=[]), [[]])

    def test_set_has_pages(self) -> None:
        for tags in self.bucket("set").set("k"), self.bucket("map").map("k").set("tags"):
            tags.add("a", "b", "c")
            first = tags.members_page(limit=2)
            pages = first, tags.members_page(cursor=first.cursor)
            items = [page["items"] if isinstance(page, dict) else page.items for page in pages]
            self.assertEqual((items, pages[1].cursor), ([["a", "b"], ["c"]], None))

    def test_buckets_of_a_type_are_listed(self) -> None:
        name = "t" + self.name
        self.assertRaises(ringd.NotFound, lambda: list(self.db.buckets(type=name)))
        self.db.declare_type(name)
        self.assertEqual(list(self.db.buckets(type=name)), [])
        for bucket in b"a", b"b\n", b"\xff":
            self.db.bucket(bucket, type=name).put_many([(str(i), i) for i in range(20)])
        self.assertCountEqual(map(os.fsencode, self.db.buckets(type=name)), [b"a", b"b\n", b"\xff"])

    def test_broken_listing_of_buckets_repeats_no_name(self) -> None:
        def listing(*lines: object) -> Fate:
            text = "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n" + "".join(json.dumps(line) + "\n" for line in lines)
            return lambda exchange: exchange.client.sendall(text.encode())

        self.network.plan(
            "GET",
            listing({"bucket": "a"}, {"cursor": "one"}, {"bucket": "b"}),
            listing({"bucket": "b"}, {"cursor": "two"}, problem("unavailable")),
            listing({"bucket": "c"}, {"end": True}),
        )
        self.assertEqual(list(self.db.buckets()), ["a", "b", "c"])
        queries = [exchange.head.split()[1].partition("?")[2] for exchange in self.network.exchanges]
        self.assertEqual(queries, ["", "cursor=one", "cursor=two"])

    def test_page_is_full_although_members_send_less(self) -> None:
        bucket = self.bucket("watched")
        bucket.put_many([(f"k{i}", {"age": i, "text": "x" * 600_000}) for i in range(5)])
        self.assertEqual(self.all_pages("range_page", limit=4), [[0, 1, 2, 3], [4]])
        self.assertEqual(self.all_pages("range_page", limit=3), [[0, 1, 2], [3, 4]])

    def test_cursor_fits_only_its_own_listing(self) -> None:
        bucket = self.bucket()
        bucket.put_many([(key, 1) for key in ["alice/1", "alice/2", "bob/1"]])
        cursor = bucket.keys_page(prefix="alice/", limit=1, cursor="").cursor
        for wrong in cursor, "made up":
            self.assertRaisesRegex(ringd.InvalidRequest, "cursor", bucket.keys_page, prefix="bob/", cursor=wrong)

    def test_versions_of_an_application_start_side_by_side(self) -> None:
        name = "t" + uuid.uuid4().hex

        def start(version: int) -> None:
            db = self.connect(self.network.addresses)
            db.declare_type(name, strict=True, indexes=["customer", "item"][:version])
            db.update_type(name, ttl=3600, only_if={"ttl": math.inf})
            if version == 2:
                db.update_type(name, ttl=7200, only_if={"ttl": 3600})
                db.wait_for_index(name, "item")
                self.assertEqual([entry.key for entry in db.bucket("b", type=name).query("item", equal="tea")], ["old"])

        concurrently(4, lambda _: start(1))
        bucket = self.db.bucket("b", type=name)
        bucket.put("old", {"item": "tea"})
        concurrently(6, lambda i: start(1 + i % 2))
        start(1)
        bucket.put("new", {"item": "milk"})
        [entry] = bucket.query("item", equal="milk")
        self.assertAlmostEqual((entry.siblings[0].expires_at - datetime.now(timezone.utc)).total_seconds(), 7200, delta=600)

    def test_refused_declaration_or_update_changes_nothing(self) -> None:
        name = "t" + uuid.uuid4().hex
        self.assertRaises(ringd.NotFound, self.db.update_type, name, ttl=60)
        self.db.declare_type(name, ttl=60)
        self.assertRaisesRegex(ringd.Conflict, "ttl", self.db.declare_type, name, ttl=61, indexes=["a"])
        self.assertRaisesRegex(ringd.InvalidRequest, "strict", self.db.update_type, name, strict=True, indexes=["a"])
        self.assertRaisesRegex(ringd.InvalidRequest, "index", self.db.wait_for_index, name, "a")
        self.network.plan("PATCH", lose_answer)
        self.db.update_type(name, ttl=61)
        self.db.declare_type(name, ttl=61)
        self.network.plan("PATCH")
        self.db.update_type(name, ttl=61)
        self.assertEqual(self.network.seen("PATCH"), [])

    def test_missing_condition_changes_no_type(self) -> None:
        name = "t" + uuid.uuid4().hex
        self.db.declare_type(name, ttl=7200)
        slips: list[Any] = [None, {}, {"ttl": None}, {"ttl": []}, {"indexes": []}]
        for slip in slips:
            self.assertRaisesRegex(REFUSED, "leave it out", self.db.update_type, name, ttl=3600, only_if=slip)
        self.db.declare_type(name, ttl=7200)

    def test_late_conditional_change_of_a_type_undoes_nothing(self) -> None:
        name = "t" + uuid.uuid4().hex
        self.db.declare_type(name)

        def let_newer_version_pass(exchange: Exchange) -> None:
            with ringd.Client(self.cluster.addresses, timeout=WITHIN) as newer:
                newer.update_type(name, ttl=7200)
            forward(exchange)

        self.network.plan("PATCH", let_newer_version_pass)
        self.db.update_type(name, ttl=3600, only_if={"ttl": math.inf})
        self.db.declare_type(name, ttl=7200)

    def test_one_call_changes_a_ttl_from_any_earlier_one(self) -> None:
        name = "t" + uuid.uuid4().hex
        self.db.declare_type(name)

        def let_older_version_pass(exchange: Exchange) -> None:
            with ringd.Client(self.cluster.addresses, timeout=WITHIN) as older:
                older.update_type(name, ttl=3600)
            forward(exchange)

        self.network.plan("PATCH", let_older_version_pass)
        self.db.update_type(name, ttl=7200, only_if={"ttl": [math.inf, 3600]})
        self.db.declare_type(name, ttl=7200)
        self.db.update_type(name, ttl=60, only_if={"ttl": [math.inf, 3600]})
        self.db.declare_type(name, ttl=7200)

    def test_counter_keeps_counting_when_its_type_gets_a_ttl(self) -> None:
        name = "t" + uuid.uuid4().hex
        self.db.declare_type(name, data="counter")
        counter = self.db.bucket("b", type=name).counter("k")
        counter.increment()
        self.connect(self.cluster.addresses).update_type(name, ttl=3600)
        self.assertEqual(counter.increment(), 2)

    def test_wait_for_an_index_lasts_until_it_is_built(self) -> None:
        def half_built(exchange: Exchange) -> None:
            exchange.reply(200, {"ready": 8, "partitions": 16, "waits_for": "a full disk"})

        self.network.plan("GET", half_built, half_built)
        self.db.wait_for_index("watched", "age")
        self.assertGreaterEqual(len(self.network.seen("GET")), 3)
        self.network.plan_from("GET", iter(lambda: half_built, None))
        self.assertRaisesRegex(ringd.Unavailable, "8 of 16.*full disk", self.db.wait_for_index, "watched", "age", timeout=0.05)

    def test_exists_count_and_drop(self) -> None:
        bucket, neighbour = self.bucket("watched"), self.db.bucket(self.name + "2", type="watched")
        bucket.put_many([("a1", {"age": 1}), ("a2", {"age": 2}), ("b", None)])
        neighbour.put("a1", 1)
        self.assertEqual([bucket.exists(key) for key in ("a1", "b", "c")], [True, True, False])
        self.assertRaises(ringd.NotFound, self.bucket("missing").exists, "a1")
        self.assertEqual((bucket.count(), bucket.count(prefix="a"), bucket.count(estimate=True)), (3, 2, 3))
        conditions: list[dict[str, Any]] = [{}, {"gt": 1}, {"equal": []}, {"key_prefix": "a1"}]
        self.assertEqual([bucket.count_matches("age", **terms) for terms in conditions], [2, 1, 0, 1])
        bucket.drop()
        self.assertEqual((bucket.count(), bucket.exists("a1"), neighbour.count()), (0, False, 1))

    def test_key_with_siblings_exists(self) -> None:
        bucket = self.bucket()
        for value in 1, 2:
            bucket.put("k", value, context="")
        self.assertEqual((len(bucket.read("k").siblings), bucket.exists("k")), (2, True))

    def test_drop_is_not_repeated(self) -> None:
        self.network.plan("POST", lose_answer)
        self.assertRaises(ringd.MaybeApplied, self.bucket().drop)
        self.assertEqual(len(self.network.seen("POST")), 1)

    def test_compound_index(self) -> None:
        bucket, index = self.bucket("compound"), "tenant,active,age"
        users = [("a&b", True, 30), ("a&b", True, 9), ("a&b", False, 20), (7, True, 20), ("a&b", True, 41)]
        bucket.put_many([(str(i), dict(zip(index.split(","), user))) for i, user in enumerate(users)])
        where = {"active": True, "tenant": "a&b"}
        self.assertEqual([entry.key for entry in bucket.query(index, where=where, reverse=True)], ["4", "0", "1"])
        self.assertEqual([entry.key for entry in bucket.query(index, where={"tenant": 7, "active": True})], ["3"])
        self.assertEqual(bucket.count_matches(index, where=where, gte=10), 2)
        cursor = bucket.query_page(index, where=where, limit=2).cursor
        page = bucket.query_page(index, where=where, cursor=cursor)
        self.assertEqual([entry.key for entry in (page["items"] if isinstance(page, dict) else page.items)], ["4"])
        other = where | {"tenant": 7}
        self.assertRaisesRegex(ringd.InvalidRequest, "cursor", bucket.query_page, index, where=other, cursor=cursor)
        self.assertRaisesRegex(ringd.InvalidRequest, "pass a number", bucket.count_matches, index, where=where, gte="18")
        two_lists = {"tenant": [1, 2], "active": True, "age": [1, 2]}
        self.assertRaisesRegex(ringd.InvalidRequest, "several terms in both", bucket.put, "k", two_lists)

    def test_delete_prefix(self) -> None:
        for type in "default", "strict":
            bucket = self.bucket(type)
            bucket.put_many([(key, 1) for key in ("a", "a&", "a&/1", "a&/2", "b")])
            self.assertEqual((bucket.delete_prefix("a&"), bucket.delete_prefix(b"a&")), (3, 0))
            self.assertEqual(list(bucket.keys()), ["a", "b"])

    def test_delete_prefix_follows_its_cursor(self) -> None:
        def first_part(exchange: Exchange) -> None:
            exchange.reply(200, {"deleted": 5, "cursor": "next"})

        self.network.plan("POST", first_part, lambda exchange: exchange.reply(200, {"deleted": 2}))
        self.assertEqual(self.bucket().delete_prefix("a"), 7)
        self.assertIn("cursor=next", self.network.seen("POST")[1].head)
        self.network.plan("POST", first_part)  # a member refuses that cursor
        self.assertRaisesRegex(ringd.MaybeApplied, "5 keys were deleted.*cursor", self.bucket().delete_prefix, "a")

    def test_delete_prefix_is_not_repeated(self) -> None:
        self.network.plan("POST", lose_answer)
        self.assertRaises(ringd.MaybeApplied, self.bucket().delete_prefix, "a")
        self.assertEqual(len(self.network.seen("POST")), 1)

    def test_ping(self) -> None:
        self.db.ping()
        self.network.frozen = set(self.cluster.addresses)
        self.assertRaises(ringd.Unavailable, self.db.ping, timeout=0.2)
