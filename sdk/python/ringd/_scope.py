"""A bucket's address and options, and the requests that several of its operations need."""

import time
from collections.abc import Callable, Mapping
from copy import copy
from dataclasses import replace
from typing import Any, Generic, Literal, TypeAlias, TypedDict

from ._attempts import Attempts, Retry
from ._batches import Result, send_batches
from ._call import Call, Request
from ._cluster import Cluster
from ._encoding import EXACT_JSON, JSON, Codec, Key, V, escape, expiry_fields, query_string, text_field, to_base64, to_text
from ._entries import Change, Entry, Page, Written, context_of, siblings_of, siblings_of_response, version_of
from ._errors import ConditionFailed, Conflict, InvalidRequest, MaybeApplied, NotFound, RingdError
from ._steps import Emit, Items, Response, Steps, T

TYPE_CACHED_FOR = 60  # seconds
PAGE_DEFAULT = 100
PAGE_MAX = 1000  # members allow no more
USE_STRICT = "use a type that is created with declare_type(NAME, strict=True)"

Count: TypeAlias = int | Literal["one", "quorum", "all", "none"]


class Quorums(TypedDict, total=False):
    """Overrides the consistency levels of the bucket type."""

    r: Count
    pr: Count
    w: Count
    pw: Count
    dw: Count
    sloppy: bool


class Scope(Generic[V]):
    def __init__(
        self, cluster: Cluster, type: str, name: Key, codec: Codec[V], merge: Callable[[list[V]], V] | None,
        quorums: Quorums, timeout: float | None,
    ) -> None:
        self.cluster = cluster
        self.type = type
        self.name = name
        self.codec = codec
        self.merge = merge
        self.timeout = cluster.timeout if timeout is None else timeout
        self.path = f"/v1/types/{escape(type)}/buckets/{escape(name)}"
        self.read_query = {name: count for name, count in quorums.items() if name in ("r", "pr", "sloppy")}
        self.write_query = {name: count for name, count in quorums.items() if name not in ("r", "pr")}
        self.list_query = {"r": quorums.get("r")}
        # The read before a removal has to find every acknowledged value, whatever r is.
        self.context_query = {"r": "quorum", "sloppy": quorums.get("sloppy")}

    def call(self) -> Call:
        return Call(self.cluster, self.timeout)

    def for_rewriting(self) -> "Scope[V]":
        """Returns a scope whose codec writes the numbers that it has read with all their digits."""
        scope = copy(self)
        if self.codec is JSON:
            scope.codec = EXACT_JSON
        return scope

    def key_path(self, key: Key) -> str:
        return f"{self.path}/keys/{escape(key)}"

    def entry(self, document: dict[str, Any], key: Key | None = None) -> Entry[V]:
        name = text_field(document, "key") if key is None else to_text(key)
        return Entry(name, document.get("context", ""), siblings_of(document), self.codec, self.merge)

    def change(self, document: dict[str, Any]) -> Change[V]:
        entry = self.entry(document)
        version = int(document.get("version", 0))
        return Change(entry.key, entry.context, entry.siblings, self.codec, self.merge, document["kind"], version)

    def type_options(self, call: Call) -> Steps[dict[str, Any]]:
        cached = self.cluster.types.get(self.type)
        if cached is None or cached[0] < time.monotonic():
            response = yield from call.read(Request("GET", f"/v1/types/{escape(self.type)}"))
            offers = {
                "takes_series": "ringd-series" in response.headers,
                "takes_all_series": "ringd-all-series" in response.headers,
            }
            cached = (time.monotonic() + TYPE_CACHED_FOR, response.json() | offers)
            self.cluster.types[self.type] = cached
        return cached[1]

    def is_strict(self, call: Call) -> Steps[bool]:
        if self.type == "default":
            return False
        options = yield from self.type_options(call)
        return bool(options["strict"])

    def require_strict(self, call: Call, what: str) -> Steps[None]:
        """Refuses what only a strict key can do. Members before release 0.9 would accept it, and not keep their promise."""
        if (yield from self.is_strict(call)):
            return
        self.cluster.types.pop(self.type, None)  # the type may have been replaced since it was looked up
        if not (yield from self.is_strict(call)):
            raise InvalidRequest(f'{what} needs a strict key, but bucket type "{self.type}" is not strict: {USE_STRICT}')

    def refuse_last_write_wins(self, call: Call) -> Steps[None]:
        """Refuses an update that a concurrent one could undo."""
        if not (yield from self._last_write_wins(call)):
            return
        self.cluster.types.pop(self.type, None)  # the type may have changed since it was looked up
        if (yield from self._last_write_wins(call)):
            raise InvalidRequest(f'update can lose writes, because bucket type "{self.type}" has last_write_wins: {USE_STRICT}')

    def _last_write_wins(self, call: Call) -> Steps[bool]:
        options = yield from self.type_options(call)
        return bool(options["last_write_wins"] and not options["strict"])

    def write_rule(self, call: Call) -> Steps[Retry]:
        """Returns how a put or a deletion is retried."""
        if not (yield from self.is_strict(call)):
            return Retry.RESEND
        options = yield from self.type_options(call)
        return Retry.SERIES if options["takes_series"] else Retry.KEYED

    def once_rule(self, call: Call, idempotency_key: str | None) -> Steps[Retry]:
        """Returns how a patch, an increment or an insert is retried."""
        if idempotency_key:
            return Retry.KEYED
        options = yield from self.type_options(call)
        return Retry.SERIES if options["takes_all_series"] else Retry.KEYED

    def _binding(self, call: Call, headers: dict[str, str]) -> Steps[dict[str, str]]:
        """Returns a write's headers in a form whose condition holds at members of every release, or refuses the write."""
        if "If-Match" in headers or "If-None-Match" in headers:
            yield from self.require_strict(call, "a condition")
        elif "Ringd-Context" in headers and (yield from self.is_strict(call)):
            return {"If-Match" if name == "Ringd-Context" else name: value for name, value in headers.items()}
        return headers

    def read(self, call: Call, key: Key) -> Steps[Entry[V]]:
        response = yield from call.read(Request("GET", self.key_path(key), self.read_query))
        if "ringd-omitted" in response.headers:
            return (yield from self._read_as_batch(call, key, self.read_query))
        return Entry(to_text(key), context_of(response), siblings_of_response(response), self.codec, self.merge)

    def head(self, call: Call, key: Key) -> Steps[tuple[int, str]]:
        """Returns the status of a majority read, and the key's context."""
        response = yield from self.read_headers(call, key, self.context_query)
        if "ringd-omitted" in response.headers:
            entry = yield from self._read_as_batch(call, key, self.context_query)
            return response.status, entry.context
        return response.status, context_of(response)

    def read_headers(self, call: Call, key: Key, query: Mapping[str, object]) -> Steps[Response]:
        try:
            return (yield from call.read(Request("HEAD", self.key_path(key), query)))
        except RingdError as error:
            if not 400 <= error.status <= 500 or error.status == 429:
                raise
        # The refusal of a HEAD has no body, so only a GET learns its cause.
        return (yield from call.read(Request("GET", self.key_path(key), query)))

    def _read_as_batch(self, call: Call, key: Key, query: Mapping[str, object]) -> Steps[Entry[V]]:
        """Reads a key whose context or metadata is too long for a header."""
        [result] = yield from self.read_many(call, [key], query)
        if isinstance(result, RingdError):
            raise result
        return result

    def read_many(self, call: Call, keys: list[Key], query: Mapping[str, object]) -> Steps[list[Entry[V] | RingdError]]:
        results = yield from self._get_batches(call, keys, query)
        return [result if isinstance(result, RingdError) else self.entry(result, key) for key, result in zip(keys, results)]

    def read_values(self, call: Call, keys: list[Key]) -> Steps[list[V | None | RingdError]]:
        """Is like read_many, but returns only values. Members can then embed JSON, which saves parsing it twice."""
        embeds = self.codec is JSON and not self.merge
        results = yield from self._get_batches(call, keys, self.read_query | {"json": embeds or None})
        if embeds:  # siblings are compared by their stored bytes
            several = [i for i, result in enumerate(results) if isinstance(result, dict) and len(result.get("siblings", [])) > 1]
            again = yield from self._get_batches(call, [keys[i] for i in several], self.read_query)
            for i, result in zip(several, again):
                results[i] = result
        return [self._value_in(result, key) for key, result in zip(keys, results)]

    def _value_in(self, result: Result, key: Key) -> Any:
        if isinstance(result, RingdError):
            return result
        siblings = result.get("siblings")
        try:
            return siblings[0]["json"] if siblings and "json" in siblings[0] else self.entry(result, key).value
        except RingdError as error:
            return error

    def _get_batches(self, call: Call, keys: list[Key], query: Mapping[str, object]) -> Steps[list[Result]]:
        request = Request("POST", f"{self.path}/batch/get", query)
        return send_batches(call, request, Retry.READ, [{"key_b64": to_base64(key)} for key in keys])

    def value_headers(self, metadata: Mapping[str, str] | None) -> dict[str, str]:
        headers = {"Content-Type": self.codec.content_type}
        if metadata:
            headers["Ringd-Metadata"] = query_string(metadata)
        return headers

    def value_fields(self, value: V) -> dict[str, object]:
        return {"value_b64": to_base64(self.codec.encode(value)), "content_type": self.codec.content_type}

    def put(
        self, call: Call, key: Key, value: V, expiry: dict[str, object], headers: dict[str, str], idempotency_key: str | None
    ) -> Steps[Written]:
        body = self.codec.encode(value)
        headers = yield from self._binding(call, headers)
        request = Request("PUT", self.key_path(key), self.write_query | expiry, body, headers)
        retry = Retry.KEYED if idempotency_key else (yield from self.write_rule(call))
        response = yield from call.write(request, retry, idempotency_key)
        return Written(context_of(response), version_of(response))

    def delete(self, call: Call, key: Key, headers: dict[str, str], idempotency_key: str | None) -> Steps[None]:
        headers = yield from self._binding(call, headers)
        retry = Retry.KEYED if idempotency_key else (yield from self.write_rule(call))
        if retry is Retry.RESEND and not headers:
            # Without a context, an attempt that arrives late would also delete what was written meanwhile.
            _, context = yield from self.head(call, key)
            headers = condition_headers(context)
        if headers != condition_headers(""):  # the empty context covers nothing
            request = Request("DELETE", self.key_path(key), self.write_query, headers=headers)
            yield from call.write(request, retry, idempotency_key)

    def expire(self, call: Call, key: Key, ttl: float) -> Steps[bool]:
        """Sends an empty patch. Unlike a plain change of the expiry, that takes an idempotency key, and loses no race."""
        headers = {"Content-Type": "application/json-patch+json"}
        request = Request("PATCH", self.key_path(key), self.write_query | expiry_fields(ttl), b"[]", headers)
        retry = yield from self.once_rule(call, None)
        try:
            yield from call.write(request, retry, None)
        except RingdError as error:
            if isinstance(error, NotFound) and error.field == "key":
                return False
            if isinstance(error, InvalidRequest) and error.field == "value":  # a member of 0.8 patches only JSON
                return (yield from self._expire_by_context(call, key, ttl))
            raise
        return True

    def _expire_by_context(self, call: Call, key: Key, ttl: float) -> Steps[bool]:
        found = yield from self._try_expire(call, key, ttl)
        try:
            while found is None:
                yield from call.back_off()
                found = yield from self._try_expire(call, key, ttl)
        except RingdError as error:  # the write that came first may have been an attempt of this one
            raise MaybeApplied(f"the expiry may have been changed: {error}") from error
        return found

    def _try_expire(self, call: Call, key: Key, ttl: float) -> Steps[bool | None]:
        """Changes the expiry, and reports whether the key has a value. Returns None if another write came first."""
        status, context = yield from self.head(call, key)
        if status == 404:
            return False
        # The condition keeps an attempt that arrives late from changing the expiry of a later value.
        headers = condition_headers(if_match=context)
        request = Request("PATCH", self.key_path(key), self.write_query | expiry_fields(ttl), headers=headers)
        try:
            yield from call.send(request, Attempts(Retry.IDEMPOTENT))
        except (ConditionFailed, Conflict, NotFound):
            return None
        return True

    def pages(self, request: Request, field: str, convert: Callable[[Any], T], limit: int | None = None) -> Items[T]:
        """Emits the items in a field of each page. Each page has its own timeout."""
        cursor = None
        while limit is None or limit > 0:
            page = yield from self._read_page(request, field, limit or PAGE_MAX, cursor)
            for item in page.items:
                yield Emit(convert(item))
            cursor = page.cursor
            if not cursor:
                return
            if limit is not None:
                limit -= len(page.items)

    def page(self, request: Request, field: str, convert: Callable[[Any], T], limit: int, cursor: str | None) -> Steps[Page[T]]:
        """Returns limit items, or fewer at the end. A member's pages may be shorter, so it may take several."""
        items: list[T] = []
        while len(items) < limit:
            page = yield from self._read_page(request, field, limit - len(items), cursor or None)
            items += map(convert, page.items)
            cursor = page.cursor
            if not cursor:
                break
        return Page(items, cursor if items else None)

    def _read_page(self, request: Request, field: str, limit: int, cursor: str | None) -> Steps[Page[Any]]:
        query = dict(request.query, cursor=cursor, limit=min(limit, PAGE_MAX))
        response = yield from self.call().read(replace(request, query=query))
        page = response.json()
        return Page(page[field], page.get("cursor"))


def condition_headers(
    context: str | None = None, if_match: str | None = None, if_exists: bool = False, if_absent: bool = False
) -> dict[str, str]:
    if sum([context is not None, if_match is not None, if_exists, if_absent]) > 1:
        raise ValueError("give only one of context, if_match, if_exists and if_absent")
    if context is not None:
        return {"Ringd-Context": f'"{context}"'}
    if if_match is not None:
        return {"If-Match": f'"{if_match}"'}
    if if_exists:
        return {"If-Match": "*"}
    return {"If-None-Match": "*"} if if_absent else {}
