"""The conformance cases in which a slip of the application must destroy nothing."""

from typing import Any

import ringd
from ringd.testing import Server

from .case import REFUSED, Case
from .cluster import ROOT, WITHIN


class Slips(Case):
    def test_update_deletes_by_a_marker(self) -> None:
        for bucket in self.bucket(), self.bucket("strict"):
            bucket.put("cart", ["tea"])
            for forgets_to_return in append_milk, lambda _: None:
                self.assertRaisesRegex(REFUSED, "return the value, or .*DELETE", bucket.update, "cart", forgets_to_return)
            self.assertRaises(REFUSED, bucket.put, "cart", self.library.DELETE)
            self.assertEqual(bucket.get("cart"), ["tea"])
            self.assertIsNone(bucket.update("cart", lambda _: self.library.DELETE))
            self.assertIsNone(bucket.update("cart", lambda _: None))  # there is nothing to lose
            self.assertEqual(bucket.read("cart").siblings, [])

    def test_what_needs_a_strict_key_is_refused_for_others(self) -> None:
        for bucket in self.bucket(), self.bucket("lww"):
            context = bucket.put("k", 1).context
            self.network.plan("")
            for write in [
                lambda: bucket.put("new", 2, if_absent=True),
                lambda: bucket.put("k", 2, if_exists=True),
                lambda: bucket.put("k", 2, if_match=context, idempotency_key=self.name),
                lambda: bucket.delete("k", if_match=context),
                lambda: bucket.delete("k", if_exists=True),
                lambda: bucket.expire("k", 60),
                lambda: self.db.transaction(lambda tx: tx.get(bucket, "k")),
            ]:
                self.assertRaisesRegex(ringd.InvalidRequest, "needs a strict key.*declare_?[tT]ype", write)
            self.assertEqual(self.network.seen("PUT|PATCH|DELETE"), [])  # an older member would have applied it

    def test_update_is_refused_only_while_the_last_write_wins(self) -> None:
        name = "t" + self.name
        self.db.declare_type(name, last_write_wins=True)
        bucket = self.bucket(name)
        bucket.put("k", 1)
        for function in lambda n: n + 1, lambda _: self.library.DELETE:
            self.assertRaisesRegex(ringd.InvalidRequest, "update can lose writes.*strict", bucket.update, "k", function)
        self.connect(self.cluster.addresses).update_type(name, last_write_wins=False)
        self.assertEqual(bucket.update("k", lambda n: n + 1), 2)

    def test_update_that_deletes_spares_a_later_value(self) -> None:
        for bucket in self.bucket(), self.bucket("strict"):
            def delete_if_old(value: str) -> Any:
                if value != "old":
                    return value
                bucket.put("k", "new")
                return self.library.DELETE

            bucket.put("k", "old")
            bucket.update("k", delete_if_old)
            self.assertEqual(bucket.get("k"), "new")

    def test_context_of_a_strict_key_is_a_condition(self) -> None:
        bucket = self.bucket("strict")
        outdated = bucket.put("k", 1).context
        current = bucket.put("k", 2).context
        self.assertRaises(ringd.ConditionFailed, bucket.put, "k", 3, context=outdated)
        self.assertRaises(ringd.ConditionFailed, bucket.delete, "k", context=outdated)
        self.assertEqual(self.network.seen("(?s).*Ringd-Context"), [])  # an older member would ignore that header
        bucket.delete("k", context=current)
        self.assertIsNone(bucket.get("k"))

    def test_line_break_in_a_context_adds_no_header(self) -> None:
        self.assertRaises(REFUSED, self.bucket().put, "k", 1, context='"\r\nRingd-Metadata: a="')
        self.assertEqual(self.network.seen("PUT"), [])

    def test_list_of_operations_is_a_json_patch(self) -> None:
        bucket = self.bucket("strict")
        add_one = [{"op": "increment", "path": "/0", "value": 1}]
        bucket.put("k", [0, "a"])
        bucket.patch("k", add_one)
        self.db.transaction(lambda tx: tx.patch(bucket, "k", add_one))
        self.assertRaises(REFUSED, bucket.patch, "k", '{"a": 1}')
        self.assertEqual(bucket.patch("k", self.library.Patch().replace("/1", "b")), [2, "b"])

    def test_value_that_json_would_lose_is_refused(self) -> None:
        for value in {"a"}, {"tags": [{"a"}]}, {"at": lambda: 1}:
            self.assertRaises(REFUSED, self.bucket().put, "k", value)
        self.assertRaises(REFUSED, self.bucket("set").set("k").add, ["a", "b"])

    def test_misspelled_option_is_refused(self) -> None:
        bucket = self.bucket("strict")
        calls: list[list[Any]] = [
            [self.library.Client, self.network.addresses], [self.db.bucket, "b"], [self.db.call, "s", "m", "k", 1],
            [bucket.put, "k", 1], [bucket.insert, 1], [bucket.delete, "k"], [bucket.update, "k", append_milk],
            [bucket.patch, "k", {}], [bucket.put_many, [("k", 1)]], [bucket.lock, "k"], [bucket.group, "g", "r"],
            [bucket.group("g", "r").leave], [bucket.changes], [bucket.counter("k").increment, 1],
        ]
        for method, *arguments in calls:
            self.assertRaisesRegex(REFUSED, "expires", method, *arguments, expires=1)
        self.assertEqual(self.network.exchanges, [])

    def test_update_keeps_the_numbers_that_it_does_not_touch(self) -> None:
        bucket, texts = self.bucket("strict"), self.bucket("strict", codec=self.library.TEXT)
        kept = '"a\\":1.0":1.000000000000000001,"b":{"c":[1.50,2e3,1e-400]}'
        texts.put("k", '{%s,"n":1,"log":[7,0.123456789012345678901]}' % kept)
        bucket.update("k", lambda old: {**old, "log": old["log"][1:]})
        self.db.transaction(lambda tx: tx.put(bucket, "k", {**tx.get(bucket, "k"), "n": 2}))
        self.assertEqual(texts.get("k"), '{%s,"n":2,"log":[0.123456789012345678901]}' % kept)

    def test_update_keeps_a_single_number_wherever_it_stands(self) -> None:
        bucket, texts = self.bucket("strict"), self.bucket("strict", codec=self.library.TEXT)
        for text in "1.50", "[-1.50]", "[0,2E3]", '{"a":1.50}', '{"a":\n1.50}':
            texts.put("k", text)
            bucket.update("k", lambda old: old)
            self.assertEqual(texts.get("k"), text.replace("\n", ""))

    def test_transaction_can_turn_a_text_into_json(self) -> None:
        bucket, texts = self.bucket("strict"), self.bucket("strict", codec=self.library.TEXT)
        texts.put("k", "a:b")
        self.db.transaction(lambda tx: tx.put(bucket, "k", tx.get(texts, "k").split(":")))
        self.assertEqual(bucket.get("k"), ["a", "b"])

    def test_transaction_refuses_a_write_after_its_end(self) -> None:
        bucket = self.bucket("strict")
        ended: list[Any] = []
        self.db.transaction(lambda tx: ended.append(tx))
        self.assertRaisesRegex(REFUSED, "function has ended", ended[0].put, bucket, "k", 1)

    def test_transaction_keeps_the_expiry_of_its_own_writes(self) -> None:
        bucket = self.bucket("strict")
        bucket.put("put", 0)
        bucket.put_many([("deleted", 0), ("kept", 0)], ttl=3600)

        def write_twice(tx: Any) -> None:
            tx.put(bucket, "put", 1, ttl=3600)
            tx.delete(bucket, "deleted")
            tx.put(bucket, "kept", 1, keep_ttl=True)
            for key in "put", "deleted", "kept":
                tx.put(bucket, key, 2, keep_ttl=True)

        self.db.transaction(write_twice)
        expires = {entry.key: entry.siblings[0].expires_at is not None for entry in bucket.range()}
        self.assertEqual(expires, {"put": True, "deleted": False, "kept": True})

    def test_object_is_not_read_as_another_data_type(self) -> None:
        maps, sketches = self.bucket("map"), self.bucket("hll")
        maps.map("k").counter("visits").increment()
        sketches.hll("k").add("a")
        for read in maps.counter("k").get, maps.flag("k").get, maps.register("k").get, maps.hll("k").size:
            self.assertRaisesRegex(ringd.InvalidRequest, "has the data type map", read)
        for read in sketches.map("k").get, lambda: list(sketches.set("k").members()):
            self.assertRaisesRegex(ringd.InvalidRequest, "has the data type hll", read)

    def test_value_that_cannot_be_decoded_fails_only_its_item(self) -> None:
        bucket = self.bucket()
        self.bucket(codec=self.library.BYTES).put_many([("bad", b"\xff"), ("good", b"1")])
        self.assertRaisesRegex(ringd.DecodeError, "'bad'", bucket.get, "bad")
        self.assertEqual([entry.key for entry in bucket.range()], ["bad", "good"])
        with self.assertRaises(ringd.BatchError) as raised:
            bucket.get_many(["bad", "good"])
        bad, good = raised.exception.results
        self.assertEqual((type(bad), bad.key, good), (ringd.DecodeError, "bad", 1))

    def test_refused_deletion_or_expiry_of_a_set_names_its_cause(self) -> None:
        sets = self.bucket("set")
        sets.set("k").add("a")
        self.assertRaisesRegex(ringd.InvalidRequest, "bucket type.*set", sets.delete, "k")
        self.assertRaisesRegex(ringd.InvalidRequest, "bucket type.*set", sets.expire, "k", 60)
        self.assertRaisesRegex(ringd.NotFound, '"missing"', self.bucket("missing").expire, "k", 60)

    def test_grpc_port_is_named_without_waiting_for_the_timeout(self) -> None:
        self.assert_wrong_port("gRPC", [member.ports["grpc"] for member in self.cluster.members])

    def test_gossip_port_is_named_without_waiting_for_the_timeout(self) -> None:
        self.assert_wrong_port("gossip", [member.ports["gossip"] for member in self.cluster.members])

    def test_redis_port_is_named_without_waiting_for_the_timeout(self) -> None:
        with Server(program=ROOT / "bin/ringd") as server:
            self.assert_wrong_port("Redis", [server.redis])

    def assert_wrong_port(self, kind: str, addresses: list[str]) -> None:
        db = self.connect(addresses, timeout=10 * WITHIN)
        bucket = db.bucket(self.name)
        calls: list[list[Any]] = [
            [bucket.put, "k", "v" * 500_000], [bucket.get, "k"], [bucket.delete, "k"], [db.publish, "t", "m"],
        ]
        for method, *arguments in calls:
            self.assertRaisesRegex(ringd.Unavailable, f"{kind} port: use its HTTP port", method, *arguments)

    def test_one_grpc_port_among_the_addresses_fails_no_call(self) -> None:
        ports = self.cluster.members[0].ports
        db = self.connect([ports["grpc"], ports["http"]])
        for i in range(3):
            db.bucket(self.name).put("k", i)
            db.bucket(self.name).delete("k")
            db.publish(self.name, "m")


def append_milk(cart: list[str]) -> None:
    cart.append("milk")
