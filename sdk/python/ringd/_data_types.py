"""Counters, sets, maps, registers, flags and HyperLogLogs: values whose concurrent changes merge."""

from dataclasses import dataclass, field
from typing import Any

from ._arguments import checked
from ._attempts import Attempts, Retry
from ._call import Call, Request
from ._encoding import Key, escape, text_field, to_base64, to_bytes
from ._entries import Page
from ._errors import InvalidRequest
from ._json import to_json
from ._methods import D, Driven, iteration, operation
from ._scope import PAGE_DEFAULT, Scope
from ._steps import Items, Steps

# The data type of an entry, by the field that has its value.
KINDS = {"counter": "counter", "element": "set", "register": "register", "flag": "flag", "cardinality": "hll"}


class DataType(Driven[D]):
    """The object under a key, or a field of a map."""

    def __init__(self, driver: D, scope: Scope[Any], key: Key, *fields: tuple[str, Key]) -> None:
        self._driver = driver
        self._scope = scope
        self._key = key
        self._path = f"{scope.path}/datatypes/{escape(key)}"
        self._fields = fields
        self._field_query = {"field": [to_bytes(kind + ":") + to_bytes(name) for kind, name in fields]}

    @operation
    def clear(self) -> Steps[None]:
        """Removes everything. After an unknown outcome, this raises MaybeApplied and is not retried."""
        return self._change(self._scope.call(), Retry.NEVER, [{"clear": True}])

    def _request(self, **query: object) -> Request:
        return Request("GET", self._path, {**self._scope.read_query, **self._field_query, **query})

    def _fetch(self, **query: object) -> Steps[Any]:
        response = yield from self._scope.call().read(self._request(**query))
        return response.json()

    def _only_entry(self, kind: str) -> Steps[dict[str, Any]]:
        page = yield from self._fetch()
        return self._of_kind(kind, page["entries"][0]) if page["entries"] else {}

    def _of_kind(self, kind: str, entry: dict[str, Any]) -> dict[str, Any]:
        """Returns the entry if it belongs to that data type. A read names none, so members can't check it."""
        names = [name.removesuffix("_b64") for name in entry]
        is_of_map = len(entry.get("fields", [])) > len(self._fields)
        found = "map" if is_of_map else next((KINDS[name] for name in names if name in KINDS), kind)
        if found != kind:
            raise InvalidRequest(f'bucket type "{self._scope.type}" has the data type {found}, not {kind}')
        return entry

    def _change(self, call: Call, retry: Retry, changes: list[dict[str, object]]) -> Steps[None]:
        if not changes:
            return
        if len(changes) > 1:  # members recognize a resent update only if it has one change
            retry = Retry.KEYED
        fields = [{"kind": kind, "name_b64": to_base64(name)} for kind, name in self._fields]
        body = to_json({"changes": [dict(change, fields=fields) for change in changes]})
        yield from call.send(Request("POST", self._path, self._scope.write_query, body), Attempts(retry))


class Counter(DataType[D]):
    @operation
    def get(self) -> Steps[int]:
        entry = yield from self._only_entry("counter")
        return int(entry.get("counter", 0))

    @operation
    def increment(self, by: int = 1, *, exactly_once: bool = True, idempotency_key: str | None = None) -> Steps[int]:
        """Adds to the counter, and returns the count. Concurrent callers may get the same count.

        Without exactly_once it is cheaper and needs no majority, but is not retried after an unknown outcome.
        Counters in maps and counters that expire always work that way.
        """
        scope = self._scope
        call = scope.call()
        query = dict(scope.write_query | self._field_query, by=by)
        request = Request("POST", f"{scope.path}/counters/{escape(self._key)}", query)
        is_keyed = exactly_once and not self._fields and not idempotency_key and not (yield from self._expires(call))
        retry = (yield from scope.once_rule(call, None)) if is_keyed else Retry.NEVER
        try:
            response = yield from call.write(request, retry, idempotency_key)
        except InvalidRequest:
            scope.cluster.types.pop(scope.type, None)  # the type may have got a TTL since it was looked up
            if not is_keyed or not (yield from self._expires(call)):
                raise
            response = yield from call.send(request, Attempts(Retry.NEVER))
        return int(response.json()["count"])

    def _expires(self, call: Call) -> Steps[bool]:
        options = yield from self._scope.type_options(call)
        return bool(options["ttl"] != "0s")


class Set(DataType[D]):
    @operation
    def add(self, *elements: Key) -> Steps[None]:
        return self._change(self._scope.call(), Retry.RESEND, [{"add_b64": to_base64(element)} for element in elements])

    @operation
    def remove(self, *elements: Key) -> Steps[None]:
        """Reads each element, and removes the additions that it has seen."""
        call = self._scope.call()
        changes = []
        for element in elements:
            response = yield from call.read(self._request(element=element, **self._scope.context_query))
            if context := response.json().get("context"):
                changes.append({"remove_b64": to_base64(element), "context": context})
        yield from self._change(call, Retry.RESEND, changes)

    @operation
    def has(self, element: Key) -> Steps[bool]:
        page = yield from self._fetch(element=element)
        return bool(page["entries"])

    @operation
    def size(self) -> Steps[int]:
        page = yield from self._fetch(count=True)
        return int(page["count"])

    @iteration
    def members(self) -> Items[str]:
        return self._scope.pages(self._request(), "entries", self._element)

    @operation
    def members_page(self, *, limit: int = PAGE_DEFAULT, cursor: str | None = None) -> Steps[Page[str]]:
        """Returns a page of what members would yield: the first, or the one at a cursor."""
        return self._scope.page(self._request(), "entries", self._element, limit, cursor)

    def _element(self, entry: dict[str, Any]) -> str:
        return text_field(self._of_kind("set", entry), "element")


class Register(DataType[D]):
    @operation
    def get(self) -> Steps[str | None]:
        entry = yield from self._only_entry("register")
        return text_field(entry, "register") if entry else None

    @operation
    def set(self, value: str | bytes) -> Steps[None]:
        return self._change(self._scope.call(), Retry.RESEND, [{"assign_b64": to_base64(value)}])


class Flag(DataType[D]):
    @operation
    def get(self) -> Steps[bool]:
        entry = yield from self._only_entry("flag")
        return bool(entry.get("flag"))

    @operation
    def set(self, enabled: bool) -> Steps[None]:
        return self._change(self._scope.call(), Retry.KEYED, [{"enable": enabled}])


class HyperLogLog(DataType[D]):
    @operation
    def add(self, *elements: Key) -> Steps[None]:
        return self._change(self._scope.call(), Retry.KEYED, [{"observe_b64": to_base64(element)} for element in elements])

    @operation
    def size(self) -> Steps[int]:
        """Estimates how many different elements were added."""
        entry = yield from self._only_entry("hll")
        return int(entry.get("cardinality", 0))


@dataclass
class MapValue:
    """The fields of a map. Fields of different kinds may have the same name."""

    counters: dict[str, int] = field(default_factory=dict)
    sets: dict[str, list[str]] = field(default_factory=dict)
    registers: dict[str, str] = field(default_factory=dict)
    flags: dict[str, bool] = field(default_factory=dict)
    maps: dict[str, "MapValue"] = field(default_factory=dict)

    def _add(self, path: list[dict[str, str]], entry: dict[str, Any]) -> None:
        name = text_field(path[0], "name")
        match path[0]["kind"]:
            case "counter":
                self.counters[name] = entry["counter"]
            case "set":
                self.sets.setdefault(name, []).append(text_field(entry, "element"))
            case "register":
                self.registers[name] = text_field(entry, "register")
            case "flag":
                self.flags[name] = entry["flag"]
            case "map":
                self.maps.setdefault(name, MapValue())._add(path[1:], entry)


class Map(DataType[D]):
    @operation
    def get(self) -> Steps[MapValue]:
        value = MapValue()
        cursor = None
        while True:
            page = yield from self._fetch(cursor=cursor)
            for entry in page["entries"]:
                path = self._of_kind("map", entry)["fields"]
                value._add(path[len(self._fields):], entry)
            cursor = page.get("cursor")
            if not cursor:
                return value

    @checked
    def counter(self, name: Key) -> Counter[D]:
        return Counter(self._driver, self._scope, self._key, *self._fields, ("counter", name))

    @checked
    def set(self, name: Key) -> Set[D]:
        return Set(self._driver, self._scope, self._key, *self._fields, ("set", name))

    @checked
    def register(self, name: Key) -> Register[D]:
        return Register(self._driver, self._scope, self._key, *self._fields, ("register", name))

    @checked
    def flag(self, name: Key) -> Flag[D]:
        return Flag(self._driver, self._scope, self._key, *self._fields, ("flag", name))

    @checked
    def map(self, name: Key) -> "Map[D]":
        return Map(self._driver, self._scope, self._key, *self._fields, ("map", name))
