"""The conformance cases in which arguments are wrong or missing. SEED=N chooses other calls."""

import math
import os
import random
import re
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime, timezone
from decimal import Decimal
from typing import Any

import ringd

from .case import REFUSED, Case

SEED = int(os.environ.get("SEED", "1"))

SAMPLES: dict[str, Any] = {
    "none": None, "text": "k", "empty": "", "bytes": b"k", "int": 3, "negative": -1, "fraction": 1.5, "nan": math.nan,
    "infinity": math.inf, "bool": True, "list": ["k"], "pairs": [["k", 1]], "nones": [None], "dict": {"r": 1}, "set": {"k"},
    "date": datetime(2100, 1, 1, tzinfo=timezone.utc), "function": lambda _: 1,
}


@dataclass(frozen=True)
class Kind:
    """The samples that the manual allows for an argument, or that one of the libraries has always taken."""

    allowed: str
    right: Any = None  # by default the first of them

    def sample(self) -> Any:
        return SAMPLES[self.allowed.split()[0]] if self.right is None else self.right

    def wrong(self) -> list[str]:
        return [name for name in SAMPLES if name not in self.allowed.split()]

    def or_none(self) -> "Kind":
        return Kind(self.allowed + " none", self.right)


KEY = Kind("text empty bytes")
FILTER = Kind("text bytes")
TEXT = Kind("text empty")
FLAG = Kind("bool")
KEYS = Kind("list set dict")
FUNCTION = Kind("function")
VALUE = Kind("int " + " ".join(set(SAMPLES) - {"set"}))
ANYTHING = Kind("int " + " ".join(SAMPLES))
PATCH = Kind("dict list pairs nones")
BOUND = Kind("text bytes int negative fraction bool date")
TTL = Kind("int negative fraction infinity")
PERIOD = Kind("int fraction")
WHOLE = Kind("int")
COUNT = Kind("int negative text empty")
TIMEOUT = Kind("int fraction infinity none")
ONCE = {"idempotency_key": Kind("text bytes none")}
METADATA = {"metadata": Kind("dict none")}
EXPIRY = {"ttl": TTL.or_none(), "keep_ttl": FLAG}
CONDITIONS = {"context": TEXT, "if_match": TEXT, "if_exists": FLAG}
ORDER = {"reverse": FLAG, "limit": Kind("int infinity none")}
PAGE = {"reverse": FLAG, "limit": WHOLE, "cursor": TEXT.or_none()}
RANGE = dict.fromkeys(["prefix", "start", "after", "end"], FILTER)
TERMS = {
    "equal": Kind(BOUND.allowed + " empty list"), "prefix": FILTER, **dict.fromkeys(["gte", "gt", "lte", "lt"], BOUND),
    "as_text": FLAG, "key_prefix": FILTER, "where": Kind("dict"),
}
TYPE_OPTIONS = {
    **dict.fromkeys(["strict", "ordered", "feed", "sloppy", "last_write_wins", "repair_blocking", "disable_wins"], FLAG),
    **dict.fromkeys(["n", "r", "pr", "w", "pw", "dw"], COUNT), **dict.fromkeys(["precision", "request_rate", "bytes_max"], WHOLE),
    "data": TEXT, "separator": TEXT, "ttl": TTL.or_none(), "indexes": KEYS,
}
BUCKET = Kind("", "the bucket")
# The options that narrow a call. Not even TypeScript takes a missing value for their default.
NARROWING = {*CONDITIONS, *RANGE, *TERMS, "if_absent", "only_if", "collection"} - {"as_text"}


@dataclass(frozen=True)
class Method:
    arguments: dict[str, Kind] = field(default_factory=dict)
    options: dict[str, Kind] = field(default_factory=dict)
    required: int | None = None  # how many of the arguments; by default all


FIELDS = dict.fromkeys(["counter", "set", "map", "register", "flag"], Method({"name": KEY}))
ELEMENTS = Method({"elements": KEY}, required=0)
CHANGE = Method({"path": TEXT, "value": ANYTHING})
METHODS: dict[str, dict[str, Method]] = {
    "library": {
        "Client": Method({"addresses": Kind("text list set dict empty")}, {
            **dict.fromkeys(["user", "password", "ca_file", "cert_file", "key_file"], TEXT.or_none()),
            "timeout": PERIOD, "attempt_timeout": PERIOD, "pool_size": WHOLE,
        }, required=0),
    },
    "client": {
        "set_password": Method({"password": TEXT}),
        "bucket": Method({"name": KEY}, {
            "type": TEXT, "merge": FUNCTION.or_none(), "quorums": Kind("dict none"), "timeout": TIMEOUT,
        }),
        "declare_type": Method({"name": KEY}, TYPE_OPTIONS),
        "update_type": Method({"name": KEY}, TYPE_OPTIONS | {"only_if": Kind("dict")}),
        "wait_for_index": Method({"type": TEXT, "index": TEXT}, {"timeout": TIMEOUT}),
        "buckets": Method({}, {"type": TEXT}),
        "ping": Method({}, {"timeout": TIMEOUT}),
        "transaction": Method({"function": FUNCTION}, {"timeout": TIMEOUT, **ONCE}),
        "call": Method(
            {"service": KEY, "method": KEY, "key": KEY, "argument": ANYTHING},
            {"exactly_once": FLAG, "timeout": TIMEOUT, **ONCE}, required=3,
        ),
        "publish": Method({"topic": KEY, "message": KEY}),
        "subscribe": Method({"pattern": KEY}, {"queue": Kind("text none")}),
    },
    "bucket": {
        **dict.fromkeys(["get", "read", "exists", "hll", *FIELDS], Method({"key": KEY})),
        "put": Method({"key": KEY, "value": VALUE}, {
            **EXPIRY, **CONDITIONS, **METADATA, **ONCE, "expires_at": Kind("date none"), "if_absent": FLAG,
        }),
        "insert": Method({"value": VALUE}, {"prefix": KEY.or_none(), "ttl": TTL.or_none(), **METADATA, **ONCE}),
        "delete": Method({"key": KEY}, {**CONDITIONS, **ONCE}),
        "update": Method({"key": KEY, "function": FUNCTION}, {"ttl": TTL.or_none()}),
        "patch": Method({"key": KEY, "patch": PATCH}, {**EXPIRY, "if_match": TEXT, **ONCE}),
        "expire": Method({"key": KEY, "ttl": TTL}),
        **dict.fromkeys(["get_many", "delete_many"], Method({"keys": KEYS})),
        "put_many": Method({"items": Kind("pairs dict")}, {"ttl": TTL.or_none()}),
        **dict.fromkeys(["keys", "range"], Method({}, RANGE | ORDER)),
        "query": Method({"index": TEXT}, TERMS | ORDER),
        **dict.fromkeys(["keys_page", "range_page"], Method({}, RANGE | PAGE)),
        "query_page": Method({"index": TEXT}, TERMS | PAGE),
        "count": Method({}, {"prefix": FILTER, "estimate": FLAG, "timeout": TIMEOUT}),
        "count_matches": Method({"index": TEXT}, TERMS | {"timeout": TIMEOUT}),
        "drop": Method({}, {"timeout": TIMEOUT}),
        "delete_prefix": Method({"prefix": FILTER}, {"timeout": TIMEOUT}),
        "changes": Method({}, {
            "position": TEXT.or_none(), "from_now": FLAG, "follow": FLAG, "collection": FILTER,
            "on_position": FUNCTION.or_none(),
        }),
        "group": Method({"name": KEY, "reader": Kind(KEY.allowed + " int negative")}, {"from_now": FLAG, "ttl": PERIOD}),
        "lock": Method({"name": KEY}, {"ttl": PERIOD, "wait": TTL, "holder": TEXT}),
    },
    "counter": {"increment": Method({"by": Kind("int negative")}, {"exactly_once": FLAG, **ONCE}, required=0)},
    "set": {
        "add": ELEMENTS, "remove": ELEMENTS, "has": Method({"element": KEY}), "clear": Method(),
        "members_page": Method({}, {"limit": WHOLE, "cursor": TEXT.or_none()}),
    },
    "register": {"set": Method({"value": KEY})},
    "flag": {"set": Method({"enabled": FLAG})},
    "hll": {"add": ELEMENTS},
    "map": FIELDS,
    "group": {
        "changes": Method({}, {"follow": FLAG}), "poll": Method({}, {"wait": PERIOD}), "leave": Method({}, {"acknowledge": FLAG}),
    },
    "transaction": {
        **dict.fromkeys(["get", "delete"], Method({"bucket": BUCKET, "key": KEY})),
        "put": Method({"bucket": BUCKET, "key": KEY, "value": VALUE}, EXPIRY | METADATA),
        "get_many": Method({"bucket": BUCKET, "keys": KEYS}),
        **dict.fromkeys(["patch", "patch_and_get"], Method({"bucket": BUCKET, "key": KEY, "patch": PATCH})),
    },
    "patch": {
        **dict.fromkeys(["set", "replace", "set_default", "append"], CHANGE),
        "remove": Method({"path": TEXT}),
        "increment": Method({"path": TEXT, "by": Kind("int negative fraction")}, required=1),
        "require": Method({"path": TEXT, "relation": Kind("", "=="), "value": ANYTHING}),
    },
}


def pattern_of(name: str) -> re.Pattern[str]:
    """Matches the name of an argument as either library spells it."""
    return re.compile("function|change|work" if name == "function" else name.replace("_", "_?"), re.IGNORECASE)


class Arguments(Case):
    none_means_default = False  # for an option, as undefined does in TypeScript

    def targets(self) -> dict[str, Any]:
        bucket = self.bucket("strict")
        transactions: list[Any] = []
        self.db.transaction(lambda tx: transactions.append(tx))
        return {
            "library": self.library, "client": self.db, "bucket": bucket, "group": bucket.group("g", "r"),
            "transaction": transactions[0], "patch": self.library.Patch(),
            **{kind: getattr(bucket, kind)("k") for kind in ["counter", "set", "register", "flag", "hll", "map"]},
        }

    def test_wrong_argument_is_named_and_nothing_is_sent(self) -> None:
        chance = random.Random(SEED)
        targets = self.targets()
        for target, methods in METHODS.items():
            for name, method in methods.items():
                with self.subTest(f"{target}.{name}", seed=SEED):
                    self.network.plan("")
                    self.spoil(getattr(targets[target], name), method, targets["bucket"], chance)
                    self.assertEqual([exchange.head for exchange in self.network.exchanges], [])

    def spoil(self, function: Callable[..., Any], method: Method, bucket: Any, chance: random.Random) -> None:
        """Calls a method with each wrong sample for each argument, beside random right options."""
        def refused(pattern: str | re.Pattern[str], values: list[Any], options: dict[str, Any]) -> None:
            with self.assertRaisesRegex(REFUSED, pattern, msg=f"{values} {options}"):
                function(*values, **options)

        right = {name: bucket if kind is BUCKET else kind.sample() for name, kind in method.arguments.items()}
        for name, kind in method.arguments.items():
            for sample in kind.wrong():
                refused(pattern_of(name), list((right | {name: SAMPLES[sample]}).values()), {})
        for count, name in enumerate(list(right)[:method.required]):
            refused(pattern_of(name), list(right.values())[:count], {})
        for name, kind in method.options.items():
            for sample in kind.wrong():
                if not (sample == "none" and self.none_means_default and name not in NARROWING):
                    others = {other: kind.sample() for other, kind in method.options.items() if chance.random() < 0.3}
                    refused(pattern_of(name), list(right.values()), others | {name: SAMPLES[sample]})
        if method is not ELEMENTS:
            refused("argument|options", [*right.values(), "extra"], {})
            refused("argument|misspelled", list(right.values()), {"misspelled": 1})

    def test_missing_bound_never_widens_a_query_or_a_range(self) -> None:
        chance = random.Random(SEED)
        bucket = self.bucket("watched")
        names = ["a1", "a2", "b1", "b2", "c1"]
        bucket.put_many([(name, {"age": name}) for name in names])
        holds: dict[str, Callable[[str, str], bool]] = {
            "equal": str.__eq__, "prefix": str.startswith, "gte": str.__ge__, "gt": str.__gt__, "lte": str.__le__,
            "lt": str.__lt__, "start": str.__ge__, "end": str.__lt__,
        }
        values = {"equal": "b1", "prefix": "b", "gte": "a2", "gt": "a2", "lte": "b2", "lt": "b2", "start": "a2", "end": "b2"}
        listings: list[tuple[Callable[..., Any], list[str], list[list[str]]]] = [
            (bucket.query, ["age"], [["equal"], ["prefix"], ["gte", "lt"], ["gt", "lte"]]),
            (bucket.range, [], [["prefix", "start", "end"]]),
        ]
        for _ in range(60):
            listing, arguments, combinations = chance.choice(listings)
            slips = {name: chance.choice([None, "", b""]) for names in combinations for name in names if chance.random() < 0.15}
            missing = {name: slip for name, slip in slips.items() if name != "equal" or slip is None}  # "" is a term
            given = {name: values[name] for name in chance.choice(combinations) if chance.random() < 0.5}
            options = given | missing
            with self.subTest(options, seed=SEED):
                if missing:
                    self.assertRaisesRegex(REFUSED, "|".join(missing), listing, *arguments, **options)
                else:
                    matches = [key for key in names if all(holds[name](key, bound) for name, bound in given.items())]
                    self.assertEqual([entry.key for entry in listing(*arguments, **options)], matches)

    def test_missing_bound_never_widens_a_page_or_a_count(self) -> None:
        bucket = self.bucket("watched")
        calls: list[list[Any]] = [
            [bucket.keys_page], [bucket.range_page], [bucket.query_page, "age"], [bucket.count], [bucket.count_matches, "age"],
        ]
        for method, *arguments in calls:
            for slip in None, "":
                self.assertRaisesRegex(REFUSED, "prefix is .*leave it out", method, *arguments, prefix=slip)

    def test_missing_leading_value_never_widens_a_query(self) -> None:
        bucket, index = self.bucket("compound"), "tenant,active,age"
        bucket.put("k", {"tenant": "acme", "active": True, "age": 1})
        slips: list[Any] = [None, {}, {"tenant": None, "active": True}, {"tenant": ["acme"], "active": True}]
        for query in lambda *args, **options: list(bucket.query(*args, **options)), bucket.query_page, bucket.count_matches:
            for slip in slips:
                self.assertRaisesRegex(REFUSED, "where", query, index, where=slip)
            self.assertRaisesRegex(ringd.InvalidRequest, 'lacks the field "tenant"', query, index)
            self.assertRaisesRegex(ringd.InvalidRequest, 'lacks the field "tenant"', query, index, where={"active": True})
            self.assertRaisesRegex(ringd.InvalidRequest, "where", query, "age", where={"tenant": "other"})
        self.assertEqual(bucket.count_matches(index, where={"tenant": "", "active": True}), 0)

    def test_missing_prefix_deletes_nothing(self) -> None:
        bucket = self.bucket()
        bucket.put("k", 1)
        for slip in None, "", b"":
            self.assertRaisesRegex(REFUSED, "prefix", bucket.delete_prefix, slip)
        self.assertEqual(bucket.get("k"), 1)

    def test_missing_condition_deletes_or_overwrites_nothing(self) -> None:
        bucket = self.bucket("strict")
        bucket.put("k", {"n": 1})
        writes: list[list[Any]] = [[bucket.delete, "k"], [bucket.put, "k", 2], [bucket.patch, "k", {"n": 2}]]
        for write, *arguments in writes:
            self.assertRaisesRegex(REFUSED, pattern_of("if_match"), write, *arguments, if_match=None)
            self.assertRaises(ringd.ConditionFailed, write, *arguments, if_match="")
        for write, *arguments in writes[:2]:
            self.assertRaisesRegex(REFUSED, "context", write, *arguments, context=None)
            self.assertRaisesRegex(REFUSED, pattern_of("if_exists"), write, *arguments, if_exists=None)
            self.assertRaises(ringd.ConditionFailed, write, *arguments, context="")
        self.assertEqual(bucket.get("k"), {"n": 1})

    def test_empty_name_never_means_everything(self) -> None:
        bucket, maps = self.bucket("strict"), self.bucket("map")
        bucket.put("k", {"n": 1})
        maps.map("k").set("tags").add("a")
        for write in lambda: bucket.delete(""), self.db.bucket("", type="strict").drop, maps.map("").clear:
            self.assertRaises(ringd.RingdError, write)
        with suppress(ringd.InvalidRequest):
            maps.map("k").set("").clear()
        maps.map("k").set("tags").remove("")
        self.assertRaises(ringd.RingdError, bucket.patch, "k", self.library.Patch().remove(""))
        self.assertEqual((bucket.get("k"), maps.map("k").get().sets), ({"n": 1}, {"tags": ["a"]}))
        self.assertEqual(bucket.get(bucket.insert(2, prefix="")), 2)

    def test_text_bounds_are_compared_as_texts(self) -> None:
        bucket = self.bucket("watched")
        bucket.put_many([("old", {"age": "2023-12-31"}), ("new", {"age": "2025-05-01"})])
        years = {"gte": "2024", "lt": "2026"}
        page = bucket.query_page("age", **years)
        self.assertEqual([entry.key for entry in (page["items"] if isinstance(page, dict) else page.items)], ["new"])
        self.assertEqual([entry.key for entry in bucket.query("age", **years)], ["new"])
        self.assertEqual(bucket.count_matches("age", **years), 1)
        self.assertEqual(bucket.count_matches("age", gt="2024", lte="3"), 1)
        self.assertEqual(bucket.count_matches("age", gte=2024), 0)

    def test_number_that_is_passed_as_a_text_misses_nothing_silently(self) -> None:
        for age in 100, "100":
            bucket = self.bucket("watched")
            bucket.put_many([("old", {"age": age}), ("young", {"age": "9"})])
            for query in lambda: list(bucket.query("age", gte="18")), lambda: bucket.count_matches("age", gt=17, lt="200"):
                self.assertRaisesRegex(ringd.InvalidRequest, "pass a number", query)
            self.assertEqual([entry.key for entry in bucket.query("age", gte=18)], ["old"])
            self.assertEqual([entry.key for entry in bucket.query("age", gte="18", as_text=False)], ["old"])
            self.assertEqual([entry.key for entry in bucket.query("age", gte="18", as_text=True)], ["young"])

    def test_term_means_what_put_has_stored(self) -> None:
        bucket = self.bucket("watched")
        terms = [True, "", "x", 0, 0.1, 1e-9, 2**63 - 1, 2**63 - 2, *self.terms_of_the_language()]
        bucket.put_many([(str(i), {"age": term}) for i, term in enumerate(terms)])
        for i, term in enumerate(terms):
            self.assertEqual([entry.key for entry in bucket.query("age", equal=term)], [str(i)], term)
        self.assertEqual([entry.key for entry in bucket.query("age", equal=(0, "x"))], ["3", "2"])

    def terms_of_the_language(self) -> list[Any]:
        return [Decimal("0.1000000000000000000001")]

    def test_two_expiries_are_refused(self) -> None:
        self.assertRaisesRegex(REFUSED, "only one", self.bucket().put, "k", 1, ttl=math.inf, expires_at=SAMPLES["date"])

    def test_value_that_its_codec_cannot_encode_is_named(self) -> None:
        for codec in self.library.TEXT, self.library.BYTES:
            self.assertRaisesRegex(REFUSED, "the value must be", self.bucket(codec=codec).put, "k", 3)
