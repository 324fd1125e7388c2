"""The operations on a bucket."""

import math
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from decimal import Decimal
from typing import Any, Generic, TypeAlias, cast, overload

from ._arguments import OMITTED, checked
from ._asyncio import Async
from ._attempts import Attempts, Retry
from ._batches import all_succeeded, send_batches
from ._blocking import Blocking
from ._call import Call, Request
from ._data_types import Counter, Flag, HyperLogLog, Map, Register, Set
from ._encoding import Key, V, expiry_fields, text_field, to_base64
from ._entries import Change, Entry, Page, Written
from ._errors import ConditionFailed, Conflict, MaybeApplied, RingdError
from ._group import Group
from ._json import to_json
from ._lock import AsyncLock, Lock
from ._methods import D, Driven, awaited, iteration, operation
from ._patch import AnyPatch, patch_document
from ._query import query_parameters, with_comparison
from ._scope import PAGE_DEFAULT, Scope, condition_headers
from ._series import InsertSeries, has_our_time
from ._steps import Invoke, Items, Steps
from ._streams import follow_feed
from ._update import Deletion

Term: TypeAlias = str | float | Decimal


class BaseBucket(Driven[D], Generic[D, V]):
    """A namespace of keys whose values have the type V. A ttl is in seconds, and math.inf means no expiry."""

    def __init__(self, driver: D, scope: Scope[V]) -> None:
        self._driver = driver
        self._scope = scope

    @operation
    def get(self, key: Key) -> Steps[V | None]:
        """Returns the key's value, or None. Siblings go through the bucket's merge function."""
        entry = yield from self._scope.read(self._scope.call(), key)
        return entry.value

    @operation
    def read(self, key: Key) -> Steps[Entry[V]]:
        """Returns the key's context, and all its values with their metadata."""
        return self._scope.read(self._scope.call(), key)

    @operation
    def exists(self, key: Key) -> Steps[bool]:
        """Reports whether the key has a value, without fetching that."""
        response = yield from self._scope.read_headers(self._scope.call(), key, self._scope.read_query)
        return response.status != 404

    @operation
    def put(
        self, key: Key, value: V, *, ttl: float | None = None, expires_at: datetime | None = None, keep_ttl: bool = False,
        metadata: Mapping[str, str] | None = None, context: str = OMITTED, if_match: str = OMITTED,
        if_absent: bool = False, if_exists: bool = False, idempotency_key: str | None = None,
    ) -> Steps[Written]:
        """Replaces the key's values, or with a context only those that were read.

        Conditions need a strict key, and raise ConditionFailed. For a strict key, a context is the same as if_match.
        """
        scope = self._scope
        headers = scope.value_headers(metadata) | condition_headers(context, if_match, if_exists, if_absent)
        return scope.put(scope.call(), key, value, expiry_fields(ttl, expires_at, keep_ttl), headers, idempotency_key)

    @operation
    def insert(
        self, value: V, *, prefix: Key | None = None, ttl: float | None = None, metadata: Mapping[str, str] | None = None,
        idempotency_key: str | None = None,
    ) -> Steps[str]:
        """Stores a value under a new key, and returns the key. Such keys sort by time."""
        scope = self._scope
        query = scope.write_query | expiry_fields(ttl) | {"prefix": prefix or None}
        request = Request("POST", f"{scope.path}/keys", query, scope.codec.encode(value), scope.value_headers(metadata))
        call = scope.call()
        retry = yield from scope.once_rule(call, idempotency_key)
        series = InsertSeries() if retry is Retry.SERIES and scope.cluster.shares_clock else None
        began = time.time()
        attempts = Attempts(retry, idempotency_key, series)
        response = yield from call.send(request, attempts)
        key = text_field(response.json(), "key")
        if idempotency_key is None:
            scope.cluster.shares_clock = has_our_time(key, began) and not attempts.was_late
        return key

    @operation
    def delete(
        self, key: Key, *, context: str = OMITTED, if_match: str = OMITTED, if_exists: bool = False,
        idempotency_key: str | None = None,
    ) -> Steps[None]:
        """Deletes the key's values, if it has any, or with a context only those that were read.

        Conditions and contexts work as for put.
        """
        return self._scope.delete(self._scope.call(), key, condition_headers(context, if_match, if_exists), idempotency_key)

    @operation
    def update(
        self, key: Key, function: Callable[[V | None], V | Deletion | None | Awaitable[V | Deletion | None]], *,
        ttl: float | None = None,
    ) -> Steps[V | None]:
        """Replaces the value with function(value), and returns that. A missing value is None. To delete, return DELETE.

        For a strict key this is atomic, and may call the function several times. For other keys, concurrent updates
        become siblings, so last_write_wins is refused. Metadata stays, and so does the expiry unless there is a ttl.
        """
        scope = self._scope.for_rewriting()
        call = scope.call()
        yield from scope.refuse_last_write_wins(call)
        is_strict = yield from scope.is_strict(call)
        while True:
            entry = yield from scope.read(call, key)
            result = yield Invoke(function, entry.value)
            if result is None and entry.siblings:
                raise TypeError("the function of update has returned None: return the value, or ringd.DELETE to delete the key")
            value: V | None = None if isinstance(result, Deletion) else result
            headers = condition_headers(entry.context)
            metadata = {name: text for sibling in entry.siblings for name, text in sibling.metadata.items()}
            expiry = _kept_expiry(entry, is_strict) if ttl is None else expiry_fields(ttl)
            try:
                if value is not None:
                    yield from scope.put(call, key, value, expiry, headers | scope.value_headers(metadata), None)
                elif entry.siblings:
                    yield from scope.delete(call, key, headers, None)
                return value
            except ConditionFailed as error:
                if not (yield from call.back_off()):
                    raise Conflict(f"other writes came first until the timeout: {error}") from error

    @operation
    def patch(
        self, key: Key, patch: AnyPatch, *, ttl: float | None = None, keep_ttl: bool = False,
        if_match: str = OMITTED, idempotency_key: str | None = None,
    ) -> Steps[V | None]:
        """Changes a strict key's JSON value atomically, in one request. A list is a JSON Patch, and a dict a merge patch.

        Returns the new value, or None if an answer was lost and that value has been replaced before the retry.
        The expiry stays unless there is a ttl. With keep_ttl, the ttl counts only if the patch creates the key.
        """
        scope = self._scope
        kind, document = patch_document(patch)
        headers = {"Content-Type": f"application/{kind}-patch+json", **condition_headers(if_match=if_match)}
        query = scope.write_query | expiry_fields(ttl, keep_ttl=keep_ttl) | {"return": "value"}
        request = Request("PATCH", scope.key_path(key), query, to_json(document), headers)
        call = scope.call()
        retry = yield from scope.once_rule(call, idempotency_key)
        response = yield from call.write(request, retry, idempotency_key)
        return scope.codec.decode(response.body) if response.status == 200 else None

    @operation
    def expire(self, key: Key, ttl: float) -> Steps[bool]:
        """Sets a new ttl for a strict key, and reports whether the key has a value."""
        call = self._scope.call()
        yield from self._scope.require_strict(call, "a change of the expiry")
        return (yield from self._scope.expire(call, key, ttl))

    @operation
    def get_many(self, keys: Iterable[Key]) -> Steps[list[V | None]]:
        """Returns the value of each key, or None. Raises BatchError if some can't be read."""
        values = yield from self._scope.read_values(self._scope.call(), list(keys))
        return all_succeeded(values)

    @operation
    def put_many(self, items: Mapping[str, V] | Iterable[tuple[Key, V]], *, ttl: float | None = None) -> Steps[None]:
        """Puts different keys, in any order and not atomically. Raises BatchError if some fail."""
        scope = self._scope
        call = scope.call()
        pairs = items.items() if isinstance(items, Mapping) else items
        puts = [scope.value_fields(value) | expiry_fields(ttl) | {"key_b64": to_base64(key)} for key, value in pairs]
        if len({put["key_b64"] for put in puts}) < len(puts):
            raise ValueError("a batch can put each key only once")
        retry = yield from scope.write_rule(call)
        results = yield from send_batches(call, Request("POST", f"{scope.path}/batch/put", scope.write_query), retry, puts)
        all_succeeded([_error_or_none(result) for result in results])

    @operation
    def delete_many(self, keys: Iterable[Key]) -> Steps[None]:
        """Deletes keys, in any order and not atomically. Raises BatchError if some fail."""
        scope = self._scope
        call = scope.call()
        names = list(keys)
        deletions = {i: {"key_b64": to_base64(key)} for i, key in enumerate(names)}
        errors: list[RingdError | None] = [None] * len(names)
        retry = yield from scope.write_rule(call)
        if retry is Retry.RESEND:  # see Scope.delete
            entries = yield from scope.read_many(call, names, scope.context_query)
            for i, entry in enumerate(entries):
                if isinstance(entry, Entry) and entry.context:
                    deletions[i]["context"] = entry.context
                else:
                    errors[i] = _error_or_none(entry)
                    del deletions[i]
            call.restart()
        request = Request("POST", f"{scope.path}/batch/delete", scope.write_query)
        results = yield from send_batches(call, request, retry, list(deletions.values()))
        for i, result in zip(deletions, results):
            errors[i] = _error_or_none(result)
        all_succeeded(errors)

    @iteration
    def keys(
        self, *, prefix: Key = OMITTED, start: Key = OMITTED, after: Key = OMITTED, end: Key = OMITTED,
        reverse: bool = False, limit: int | None = None,
    ) -> Items[str]:
        """Iterates over keys in order. The bound start is inclusive, and after and end are not."""
        request = self._listing("range", prefix=prefix, start=start, after=after, end=end, reverse=reverse)
        return self._scope.pages(request, "items", lambda item: text_field(item, "key"), limit)

    @iteration
    def range(
        self, *, prefix: Key = OMITTED, start: Key = OMITTED, after: Key = OMITTED, end: Key = OMITTED,
        reverse: bool = False, limit: int | None = None,
    ) -> Items[Entry[V]]:
        """Like keys, but with the values."""
        request = self._listing("range", prefix=prefix, start=start, after=after, end=end, reverse=reverse, values=True)
        return self._scope.pages(request, "items", self._scope.entry, limit)

    @iteration
    def query(
        self, index: str, *, where: Mapping[str, Term] = OMITTED, equal: Term | Sequence[Term] = OMITTED, prefix: str = OMITTED,
        gte: Term = OMITTED, gt: Term = OMITTED, lte: Term = OMITTED, lt: Term = OMITTED, as_text: bool = OMITTED,
        key_prefix: Key = OMITTED, reverse: bool = False, limit: int | None = None,
    ) -> Items[Entry[V]]:
        """Iterates over the keys whose indexed field matches, once for each matching term.

        Bounds are compared as texts if one is a str, and otherwise as numbers. as_text overrides that.
        For a compound index, where has a value for each field except the last, to which the conditions apply.
        """
        condition = query_parameters(index, where, equal, prefix, gte, gt, lte, lt, as_text, key_prefix)
        request = yield from with_comparison(self._scope, self._listing("query", reverse=reverse, values=True, **condition))
        yield from self._scope.pages(request, "items", self._scope.entry, 0 if equal == [] else limit)

    @operation
    def keys_page(
        self, *, prefix: Key = OMITTED, start: Key = OMITTED, after: Key = OMITTED, end: Key = OMITTED,
        reverse: bool = False, limit: int = PAGE_DEFAULT, cursor: str | None = None,
    ) -> Steps[Page[str]]:
        """Returns a page of what keys would yield: the first, or the one at a cursor."""
        request = self._listing("range", prefix=prefix, start=start, after=after, end=end, reverse=reverse)
        return self._scope.page(request, "items", lambda item: text_field(item, "key"), limit, cursor)

    @operation
    def range_page(
        self, *, prefix: Key = OMITTED, start: Key = OMITTED, after: Key = OMITTED, end: Key = OMITTED,
        reverse: bool = False, limit: int = PAGE_DEFAULT, cursor: str | None = None,
    ) -> Steps[Page[Entry[V]]]:
        """Like keys_page, but with the values."""
        request = self._listing("range", prefix=prefix, start=start, after=after, end=end, reverse=reverse, values=True)
        return self._scope.page(request, "items", self._scope.entry, limit, cursor)

    @operation
    def query_page(
        self, index: str, *, where: Mapping[str, Term] = OMITTED, equal: Term | Sequence[Term] = OMITTED, prefix: str = OMITTED,
        gte: Term = OMITTED, gt: Term = OMITTED, lte: Term = OMITTED, lt: Term = OMITTED, as_text: bool = OMITTED,
        key_prefix: Key = OMITTED, reverse: bool = False, limit: int = PAGE_DEFAULT, cursor: str | None = None,
    ) -> Steps[Page[Entry[V]]]:
        """Returns a page of what query would yield: the first, or the one at a cursor."""
        condition = query_parameters(index, where, equal, prefix, gte, gt, lte, lt, as_text, key_prefix)
        request = yield from with_comparison(self._scope, self._listing("query", reverse=reverse, values=True, **condition))
        return (yield from self._scope.page(request, "items", self._scope.entry, 0 if equal == [] else limit, cursor))

    @operation
    def count(self, *, prefix: Key = OMITTED, estimate: bool = False, timeout: float | None = None) -> Steps[int]:
        """Returns the number of keys. Without estimate, members read every one, so a large bucket needs a longer timeout."""
        answer = yield from self._count(self._listing("count", prefix=prefix, estimate=estimate), timeout)
        return int(answer["keys"])

    @operation
    def count_matches(
        self, index: str, *, where: Mapping[str, Term] = OMITTED, equal: Term | Sequence[Term] = OMITTED, prefix: str = OMITTED,
        gte: Term = OMITTED, gt: Term = OMITTED, lte: Term = OMITTED, lt: Term = OMITTED, as_text: bool = OMITTED,
        key_prefix: Key = OMITTED, timeout: float | None = None,
    ) -> Steps[int]:
        """Returns how many entries query would yield."""
        if equal == []:
            return 0
        condition = query_parameters(index, where, equal, prefix, gte, gt, lte, lt, as_text, key_prefix)
        request = yield from with_comparison(self._scope, self._listing("query/count", **condition))
        answer = yield from self._count(request, timeout)
        return int(answer["matches"])

    @operation
    def drop(self, *, timeout: float | None = None) -> Steps[None]:
        """Removes all keys. After an unknown outcome, this raises MaybeApplied and is not retried."""
        call = Call(self._scope.cluster, timeout or self._scope.timeout)
        yield from call.send(Request("POST", f"{self._scope.path}/drop"), Attempts(Retry.NEVER))

    @operation
    def delete_prefix(self, prefix: Key, *, timeout: float | None = None) -> Steps[int]:
        """Deletes the keys that begin with a prefix, not atomically, and returns their number.

        The timeout is for each of its requests. After MaybeApplied, some keys may be gone: call it again.
        """
        deleted, cursor = 0, None
        while True:
            call = Call(self._scope.cluster, timeout or self._scope.timeout)
            request = Request("POST", f"{self._scope.path}/delete-prefix", {"prefix": prefix, "cursor": cursor})
            try:
                answer = (yield from call.send(request, Attempts(Retry.NEVER))).json()
            except RingdError as error:
                if deleted:
                    raise MaybeApplied(f"{deleted} keys were deleted, and others may be left: {error}") from error
                raise
            deleted += answer["deleted"]
            cursor = answer.get("cursor")
            if not cursor:
                return deleted

    def _count(self, request: Request, timeout: float | None) -> Steps[Any]:
        call = Call(self._scope.cluster, timeout or self._scope.timeout)
        response = yield from call.read(replace(request, slow_by=call.timeout / 2))  # a retry has to start over
        return response.json()

    def _listing(self, route: str, **query: object) -> Request:
        scope = self._scope
        return Request("GET", f"{scope.path}/{route}", {**scope.list_query, **query}, slow_by=scope.timeout / 4)

    @iteration
    def changes(
        self, *, position: str | None = None, from_now: bool = False, follow: bool = True, collection: Key = OMITTED,
        on_position: Callable[[str], object] | None = None,
    ) -> Items[Change[V]]:
        """Iterates over the bucket's feed, across failures of members. A change may come twice.

        It begins at a position, from now, or else with every key. Without follow, it ends once it has caught up.
        on_position gets positions to save, each after the loop has handled all changes before it.
        """
        return follow_feed(self._scope, position, from_now, follow, collection, on_position)

    @checked
    def group(self, name: str, reader: str, *, from_now: bool = False, ttl: float = 10) -> Group[D, V]:
        """Returns a reader of a consumer group. Its share of the feed passes on ttl seconds after its process has ended."""
        return Group(self._driver, self._scope, name, reader, from_now, ttl)

    @overload
    def lock(self: "BaseBucket[Blocking, V]", name: Key, *, ttl: float = ..., wait: float = ..., holder: str = ...) -> Lock: ...

    @overload
    def lock(self: "BaseBucket[Async, V]", name: Key, *, ttl: float = ..., wait: float = ..., holder: str = ...) -> AsyncLock: ...

    @checked
    def lock(self, name: Key, *, ttl: float = 10, wait: float = math.inf, holder: str = "") -> Lock | AsyncLock:
        """Returns a lock, which waits up to wait seconds when it is acquired. The bucket type must be strict."""
        if isinstance(self._driver, Blocking):
            return Lock(self._driver, self._scope, name, ttl, wait, holder)
        return AsyncLock(cast(Async, self._driver), self._scope, name, ttl, wait, holder)

    @checked
    def counter(self, key: Key) -> Counter[D]:
        return Counter(self._driver, self._scope, key)

    @checked
    def set(self, key: Key) -> Set[D]:
        return Set(self._driver, self._scope, key)

    @checked
    def map(self, key: Key) -> Map[D]:
        return Map(self._driver, self._scope, key)

    @checked
    def register(self, key: Key) -> Register[D]:
        return Register(self._driver, self._scope, key)

    @checked
    def flag(self, key: Key) -> Flag[D]:
        return Flag(self._driver, self._scope, key)

    @checked
    def hll(self, key: Key) -> HyperLogLog[D]:
        return HyperLogLog(self._driver, self._scope, key)


class Bucket(BaseBucket[Blocking, V]):
    """A bucket of a Client."""


@awaited
class AsyncBucket(BaseBucket[Async, V]):
    """A bucket of an AsyncClient."""


def _kept_expiry(entry: Entry[V], is_strict: bool) -> dict[str, object]:
    if is_strict or not entry.siblings:
        return expiry_fields(None, keep_ttl=is_strict)
    times = [sibling.expires_at for sibling in entry.siblings if sibling.expires_at]
    return expiry_fields(None, max(times)) if len(times) == len(entry.siblings) else expiry_fields(math.inf)


def _error_or_none(result: object) -> RingdError | None:
    return result if isinstance(result, RingdError) else None
