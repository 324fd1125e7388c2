"""The conformance cases of idempotency keys: those of callers, and the series that replace receipts."""

import re
from contextlib import closing
from functools import partial
from http.client import HTTPConnection
from typing import Any

import ringd

from .case import Case, concurrently
from .cluster import WITHIN, until
from .failures import WRITE
from .network import Exchange, Fate, forward, lose_answer, problem, refuse


def refuse_field(field: str) -> Fate:
    return lambda exchange: exchange.reply(400, problem("usage", field=field))


old_member = refuse_field("Ringd-First-Attempt")


class Idempotency(Case):
    def series_sent(self) -> list[str]:
        """Returns the name of each write's series, or "" if it has none."""
        return ["".join(re.findall(r"ringd-series-.{12}(\w+)", exchange.head)) for exchange in self.network.seen(WRITE)]

    def test_idempotency_key_is_that_of_a_bare_request(self) -> None:
        http = self.enterContext(closing(HTTPConnection(self.cluster.addresses[0], timeout=WITHIN)))
        path = f"/v1/types/counter/buckets/{self.name}/counters/k?by=1"
        headers = {key: key for key in ("order:17.1", "a b/%41+(*)", "ü😀")} | {" a\n ": "%20a%0A%20"}
        for count, (key, header) in enumerate(headers.items(), 1):
            http.request("POST", path, headers={"Idempotency-Key": header.encode().decode("latin-1")})
            with http.getresponse() as response:
                self.assertEqual(response.status, 200, response.read())
            self.assertEqual(self.bucket("counter").counter("k").increment(1, idempotency_key=key), count)

    def test_writes_of_a_strict_key_share_a_series(self) -> None:
        bucket = self.bucket("strict")
        bucket.put("k", 1)
        self.assertRaises(ringd.ConditionFailed, bucket.put, "k", 1, if_absent=True)
        bucket.update("k", lambda n: n + 1)
        bucket.delete("k")
        [series] = set(self.series_sent())
        self.assertTrue(series)

    def insert_until_series_is_taken(self, bucket: Any) -> None:
        """On a busy machine, a request may be so slow that the member refuses its time."""

        def is_taken() -> bool:
            self.network.plan(WRITE)
            bucket.insert(1)
            return [bool(series) for series in self.series_sent()] == [True]

        until(is_taken)

    def test_patches_and_increments_need_no_receipt(self) -> None:
        bucket, counter = self.bucket("strict"), self.bucket("counter").counter("k")
        bucket.put("k", 0)
        for write in partial(bucket.patch, "k", self.library.Patch().increment("")), counter.increment:
            self.network.plan(WRITE, lose_answer, old_member)
            self.assertEqual([write(), write()], [1, 2])
            self.assertTrue(all(self.series_sent()))
            self.network.plan(WRITE, old_member, lose_answer)
            self.assertEqual(write(), 3)
            self.assertEqual([bool(series) for series in self.series_sent()], [True, False, False])

    def test_retried_patch_never_returns_the_value_of_another(self) -> None:
        bucket, other = self.bucket("strict"), self.connect(self.cluster.addresses).bucket(self.name, type="strict")
        add_one = self.library.Patch().increment("")

        def overtake(exchange: Exchange) -> None:
            exchange.deliver()
            other.patch("k", add_one)

        bucket.put("k", 0)
        self.network.plan(WRITE, overtake)
        self.assertIsNone(bucket.patch("k", add_one))
        self.network.plan(WRITE, overtake)
        self.assertEqual(bucket.patch("k", add_one, idempotency_key="ticket"), 3)
        self.assertEqual(bucket.get("k"), 4)

    def test_inserts_need_no_receipt_once_the_clocks_agree(self) -> None:
        self.bucket().insert(1)
        self.assertEqual(self.series_sent(), [""])
        for bucket in self.bucket(), self.bucket("strict"):
            self.insert_until_series_is_taken(bucket)
            keys = list(bucket.keys())
            plans: list[list[Fate]] = [[lose_answer], [lose_answer, old_member], [old_member, lose_answer]]
            for fates in plans:
                self.network.plan(WRITE, *fates)
                keys.append(bucket.insert(1))
            self.assertCountEqual(bucket.keys(), keys)

    def test_insert_keeps_its_receipt_if_the_clocks_differ(self) -> None:
        bucket = self.bucket()
        self.insert_until_series_is_taken(bucket)
        self.network.plan(WRITE, lambda exchange: exchange.reply(201, {"key": "0" * 32}))
        bucket.insert(1)
        sent = len(self.series_sent())
        bucket.insert(1)
        self.assertEqual(self.series_sent()[sent:], [""])

    def test_increments_take_receipts_if_the_clock_is_wrong(self) -> None:
        counter = self.bucket("counter").counter("k")

        def set_clock_back(exchange: Exchange) -> None:
            exchange.head = re.sub(r"(?<=ringd-series-).{12}", lambda ms: f"{int(ms[0], 16) - 60_000:012x}", exchange.head)
            forward(exchange)

        self.network.plan(WRITE, set_clock_back, lose_answer)
        self.assertEqual([counter.increment(), counter.increment()], [1, 2])
        self.assertEqual([bool(series) for series in self.series_sent()], [True, False, False, False])
        self.assertEqual(counter.get(), 2)

    def test_write_that_a_proxy_repeats_late_counts_once(self) -> None:
        def repeat_once_late(exchange: Exchange) -> None:
            until(lambda: b'"field":"Idempotency-Key"' in exchange.deliver())
            forward(exchange)

        bucket, counter = self.bucket(), self.bucket("counter").counter("k")
        self.network.plan(WRITE, repeat_once_late)
        self.assertEqual([counter.increment(), counter.increment()], [1, 2])
        self.assertEqual(self.series_sent()[-1], "")

        self.insert_until_series_is_taken(bucket)
        keys = list(bucket.keys())
        self.network.plan(WRITE, repeat_once_late)
        keys += [bucket.insert(1), bucket.insert(1)]
        self.assertEqual(self.series_sent()[-1], "")
        self.assertCountEqual(bucket.keys(), keys)

    def test_outcome_at_a_busy_key_can_be_settled(self) -> None:
        bucket = self.bucket("strict")
        self.network.plan(WRITE, lose_answer, refuse(401))
        with self.assertRaises(ringd.MaybeApplied) as raised:
            bucket.put("k", "mine", if_absent=True)
        for i in range(20):  # a key remembers 16 ordinary writes
            bucket.put("k", i)
        self.network.plan(WRITE, old_member)
        bucket.put("k", "mine", if_absent=True, idempotency_key=raised.exception.idempotency_key)
        self.assertEqual(bucket.get("k"), 19)

    def test_failed_condition_of_a_retry_is_definite(self) -> None:
        bucket = self.bucket("strict")
        absent = bucket.read("k").context
        outdated = bucket.put("k", 1).context
        bucket.put("k", 2)
        for context in absent, outdated:
            self.network.plan(WRITE, lose_answer)
            self.assertRaises(ringd.ConditionFailed, bucket.delete, "k", if_match=context)
        delayed: list[Exchange] = []
        self.network.plan(WRITE, delayed.append)
        self.assertRaises(ringd.ConditionFailed, bucket.put, "k", 3, if_absent=True)
        self.connect(self.cluster.addresses).bucket(self.name, type="strict").delete("k")
        delayed[0].deliver()
        self.assertIsNone(bucket.get("k"))

    def test_refused_series_gives_way_to_a_receipt(self) -> None:
        bucket = self.bucket("strict")
        self.network.plan(WRITE, old_member)
        bucket.put("k", 1)
        bucket.put_many([("k", 2)])
        self.assertEqual([bool(series) for series in self.series_sent()], [True, False, True])

    def test_series_that_a_key_has_refused_rests(self) -> None:
        bucket = self.bucket("strict")
        self.network.plan(WRITE, refuse_field("request_id"))
        bucket.put("k", 1)
        bucket.put("k", 2)
        self.assertEqual([bool(series) for series in self.series_sent()], [True, False, False])
        self.assertEqual(bucket.get("k"), 2)

    def test_expiry_changes_although_a_member_patches_only_json(self) -> None:
        bucket = self.bucket("strict")
        bucket.put("k", 1)
        self.network.plan(WRITE, refuse_field("value"), lose_answer)
        self.assertTrue(bucket.expire("k", 600))
        self.assertIsNotNone(bucket.read("k").siblings[0].expires_at)

    def test_cluster_that_offers_no_series_gets_none(self) -> None:
        self.network.plan("GET /v1/types/strict ", lambda exchange: exchange.reply(200, {"strict": True, "ttl": "0s"}))
        bucket = self.bucket("strict")
        bucket.put("k", 1)
        bucket.patch("k", self.library.Patch().increment(""))
        bucket.insert(1)
        bucket.insert(2)
        self.assertEqual(self.series_sent(), [""] * 4)

    def test_outcome_of_a_batch_can_be_settled(self) -> None:
        bucket = self.bucket("strict")
        self.network.plan(WRITE, lose_answer, refuse(401))
        with self.assertRaises(ringd.BatchError) as raised:
            bucket.put_many([("k", 1)])
        bucket.put_many([("k", 2)])
        self.assertEqual(len(set(self.series_sent())), 2)
        bucket.put("k", 1, idempotency_key=raised.exception.results[0].idempotency_key)
        self.assertEqual(bucket.get("k"), 2)

    def test_refusal_that_is_not_stored_ends_no_doubt(self) -> None:
        self.network.plan(WRITE, lose_answer, refuse(412))
        self.assertRaises(ringd.MaybeApplied, self.bucket("strict").put, "k", 1, if_absent=True)

    def test_series_stays_once_an_attempt_may_have_been_applied(self) -> None:
        bucket = self.bucket("strict")
        self.network.plan(WRITE, lose_answer, refuse_field("request_id"))
        self.assertRaises(ringd.MaybeApplied, bucket.put, "a", 1)
        self.network.plan(WRITE, lose_answer, old_member)
        bucket.put("b", 1, if_absent=True)

    def test_transactions_with_one_idempotency_key_commit_once(self) -> None:
        bucket = self.bucket("strict")

        def pay(tx: Any) -> str:
            balance = tx.get(bucket, "k")
            if not balance:
                raise LookupError("the balance is too low")
            tx.put(bucket, "k", balance - 1)
            return "paid"

        first, second, third = (f"{self.name}-{i}" for i in range(3))
        self.assertRaises(LookupError, self.db.transaction, pay, idempotency_key=first)
        bucket.put("k", 3)
        results = concurrently(4, lambda _: self.db.transaction(pay, idempotency_key=first))
        self.assertCountEqual(results, ["paid", None, None, None])
        for key in None, second:
            self.network.plan(WRITE, lose_answer, refuse(401))
            with self.assertRaises(ringd.MaybeApplied) as raised:
                self.db.transaction(pay, idempotency_key=key)
            self.assertEqual(raised.exception.idempotency_key or None, key)
        self.assertEqual(bucket.get("k"), 0)
        self.assertIsNone(self.db.transaction(pay, idempotency_key=second))
        self.assertRaises(LookupError, self.db.transaction, pay, idempotency_key=third)

    def test_another_transaction_is_no_repeat(self) -> None:
        shop, other = (self.db.bucket(name, type="strict") for name in ("shop", self.name))
        self.db.transaction(lambda tx: tx.put(shop, "ü?", 1), idempotency_key=self.name)
        self.db.transaction(lambda tx: tx.put(shop, "ü?", (tx.get(shop, "ü?") or 0) + 1), idempotency_key=self.name)

        def fail(tx: Any) -> None:
            raise LookupError(tx.get(other, "k"))

        for function in lambda tx: tx.put(other, "ü?", 2), lambda tx: tx.put(shop, self.name, 2), fail:
            with self.assertRaisesRegex(ringd.InvalidRequest, "another transaction"):
                self.db.transaction(function, idempotency_key=self.name)
        self.assertEqual((shop.get("ü?"), shop.get(self.name), other.get("ü?")), (1, None, None))
        stored = self.db.bucket("ringd-transactions", type="strict").get(self.name)
        self.assertEqual(stored, "bce0b20244f66193;")  # as in the Go client

    def test_repeat_is_recognized_by_the_keys_that_it_writes(self) -> None:
        bucket = self.bucket("strict")

        def credit(*accounts: str) -> None:
            def function(tx: Any) -> None:
                fee = tx.get(bucket, "fee") or 1
                for account in accounts:
                    tx.put(bucket, account, (tx.get(bucket, account) or 0) + fee)

            self.db.transaction(function, idempotency_key=self.name)

        credit("alice", "house")
        credit("house", "alice")
        self.assertRaisesRegex(ringd.InvalidRequest, "another transaction", credit, "house", "bob")
        self.assertRaisesRegex(ringd.InvalidRequest, "another transaction", credit)

        def fail(tx: Any) -> None:
            raise LookupError(tx.get(bucket, "house"), tx.get(bucket, "carol"))

        with self.assertRaises(ringd.InvalidRequest) as raised:
            self.db.transaction(fail, idempotency_key=self.name)
        self.assertEqual(raised.exception.field, "idempotency_key")
        self.assertEqual([bucket.get(account) for account in ("alice", "house", "bob")], [1, 1, None])

    def test_transaction_that_only_writes_is_overtaken_by_its_repeat(self) -> None:
        bucket = self.bucket("strict")
        other = self.enterContext(closing(ringd.Client(self.network.addresses, timeout=WITHIN)))
        same = other.bucket(self.name, type="strict")

        def overtake(exchange: Exchange) -> None:
            other.transaction(lambda tx: tx.put(same, "k", "second"), idempotency_key=self.name)
            forward(exchange)

        self.network.plan(WRITE, overtake)
        self.db.transaction(lambda tx: tx.put(bucket, "k", "first"), idempotency_key=self.name)
        self.assertEqual(bucket.get("k"), "second")

    def test_transaction_returns_what_its_patch_has_made(self) -> None:
        bucket = self.bucket("strict")
        bucket.put_many([("a", 10), ("b", 20), ("c", 30)])
        add_one = self.library.Patch().increment("")

        def add(tx: Any) -> Any:
            a = tx.patch_and_get(bucket, "a", add_one)
            tx.patch(bucket, "b", add_one)
            return [a, tx.patch_and_get(bucket, "c", add_one)]

        self.assertEqual([made.value for made in self.db.transaction(add)], [11, 31])
        self.network.plan(WRITE, lose_answer)
        self.assertEqual([made.value for made in self.db.transaction(add, idempotency_key=self.name)], [12, 32])
