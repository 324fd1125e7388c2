"""Checks the arguments of all public methods by their names, before anything is sent."""

import functools
import inspect
import math
import os
from collections.abc import Callable, Iterable, Mapping, Sized
from datetime import datetime
from decimal import Decimal
from numbers import Real
from typing import Any, TypeAlias, TypeVar, cast

F = TypeVar("F", bound=Callable[..., Any])

Check: TypeAlias = Callable[[str, Any], object]
"""Takes an argument's name and value. Returns the value to use, or raises TypeError or ValueError."""

OMITTED: Any = None
"""The default of an option that a caller may leave out, but may not set to None."""


def _kind(wanted: str, *types: type, allows: Callable[[Any], object] = lambda _: True) -> Check:
    def check(name: str, value: object) -> object:
        if not isinstance(value, types) or (isinstance(value, bool) and bool not in types):
            raise TypeError(f"{name} must be {wanted}, not {'None' if value is None else type(value).__name__}")
        if not allows(value):
            raise ValueError(f"{name} must be {wanted}, not {value!r:.80}")
        return value

    return check


def _optional(check: Check) -> Check:
    return lambda name, value: None if value is None else check(name, value)


def _not_none(check: Check, without: str) -> Check:
    """Checks an option that narrows what a call reads or writes. None is likely a slip, and must not widen the call."""
    def check_given(name: str, value: object) -> object:
        if value is None:
            raise TypeError(f"{name} is None: give it a value, or leave it out for {without}")
        return check(name, value)

    return check_given


def _not_empty(check: Check, without: str) -> Check:
    """Is like _not_none, for an option whose empty value would narrow nothing either."""
    def check_filled(name: str, value: object) -> object:
        result = check(name, value)
        if isinstance(result, Sized) and len(result) == 0:
            raise ValueError(f"{name} is empty: give it a value, or leave it out for {without}")
        return result

    return _not_none(check_filled, without)


def _list_of(check: Check) -> Check:
    def check_all(name: str, values: object) -> object:
        if isinstance(values, (str, bytes, bytearray)) or not isinstance(values, Iterable):
            raise TypeError(f"{name} must be a list, not {'None' if values is None else type(values).__name__}")
        return [check(f"each of {name}", value) for value in values]

    return check_all


def _mapping_of(check: Check) -> Check:
    def check_all(name: str, fields: Any) -> object:
        _MAPPING(name, fields)
        return {_TEXT(f"each name in {name}", field): check(f"{name}[{field!r}]", value) for field, value in fields.items()}

    return check_all


def _is_finite(value: object) -> bool:
    if isinstance(value, Decimal):
        return value.is_finite()
    return not isinstance(value, float) or math.isfinite(value)


def _anything(_: str, value: object) -> object:
    return value


def _one_or_list_of(check: Check) -> Check:
    return lambda name, value: _list_of(check)(name, value) if isinstance(value, (list, tuple)) else check(name, value)


def _pair(name: str, pair: Any) -> object:
    if not isinstance(pair, (tuple, list)) or len(pair) != 2:
        raise TypeError(f"{name} must be a pair of a key and a value")
    return _KEY(f"the key of {name}", pair[0]), pair[1]


def _pairs(name: str, items: object) -> object:
    return _list_of(_pair)(name, items.items() if isinstance(items, Mapping) else items)


def _addresses(name: str, value: object) -> object:
    return value if isinstance(value, str) else _list_of(_TEXT)(name, value)


def _object_with(wanted: str, attribute: str) -> Check:
    def check(name: str, value: object) -> object:
        if not hasattr(value, attribute):
            raise TypeError(f"{name} must be {wanted}, not {type(value).__name__}")
        return value

    return check


_KEY = _kind("a str or bytes", str, bytes, bytearray)
_TEXT = _kind("a str", str)
_FLAG = _kind("True or False", bool)
_MAPPING = _kind("a dict", Mapping)
_FILE = _kind("a path", str, os.PathLike)
_FUNCTION = _object_with("a function", "__call__")
_TERM = _kind("a str, a finite number or a bool", str, bytes, int, float, Decimal, bool, allows=_is_finite)
_WHOLE = _kind("an int of 0 or more", int, allows=lambda n: n >= 0)
_POSITIVE = _kind("an int above 0", int, allows=lambda n: n > 0)
_COUNT = _kind('a number, or a word such as "quorum"', int, str)
_TTL = _kind("a number of seconds, or math.inf", Real, Decimal, allows=lambda seconds: float(seconds) > -math.inf)
_PERIOD = _kind("a finite number of seconds above 0", Real, allows=lambda seconds: 0 < seconds < math.inf)
_DURATION = _kind('a number of seconds, or a text such as "24h"', str, int, float, allows=_is_finite)

_QUORUMS: dict[str, Check] = {**dict.fromkeys(["r", "pr", "w", "pw", "dw"], _COUNT), "sloppy": _FLAG}
_TYPE_OPTIONS: dict[str, Check] = {
    **_QUORUMS,
    **dict.fromkeys(["strict", "ordered", "feed", "last_write_wins", "repair_blocking", "disable_wins"], _FLAG),
    **dict.fromkeys(["precision", "request_rate", "bytes_max"], _WHOLE),
    **dict.fromkeys(["request_timeout", "feed_retention"], _DURATION),
    **dict.fromkeys(["data", "separator"], _TEXT),
    "n": _COUNT,
    "ttl": _optional(_TTL),
    "indexes": _list_of(_TEXT),
}
_TYPE_CONDITIONS = _TYPE_OPTIONS | {
    "ttl": _not_empty(_one_or_list_of(_TTL), "no such condition"),
    "indexes": _not_empty(_list_of(_TEXT), "no such condition"),
}


def _options_of(checks: Mapping[str, Check]) -> Check:
    def check_all(name: str, options: Any) -> object:
        _MAPPING(name, options)
        for option in options:
            if option not in checks:
                raise ValueError(f"{name} can't have {option}: use {', '.join(checks)}")
        return {option: checks[option](option, value) for option, value in options.items()}

    return check_all


# An entry "METHOD.PARAMETER" overrides that of the parameter. A parameter without an entry fails the import.
_CHECKS: dict[str, Check] = {
    **dict.fromkeys(["key", "name", "element", "topic", "pattern", "message", "service", "method", "set.value"], _KEY),
    **dict.fromkeys(["prefix", "key_prefix", "collection"], _not_empty(_KEY, "no such filter")),
    **dict.fromkeys(["start", "after", "end"], _not_empty(_KEY, "no such bound")),
    **dict.fromkeys(["gte", "gt", "lte", "lt"], _not_empty(_TERM, "no such bound")),
    **dict.fromkeys(["context", "if_match"], _not_none(_TEXT, "an unconditional write")),  # a missing key may have the context ""
    **dict.fromkeys(["type", "index", "holder", "path", "set_password.password"], _TEXT),
    **dict.fromkeys(["position", "cursor", "user", "password"], _optional(_TEXT)),
    **dict.fromkeys(["keep_ttl", "if_absent", "if_exists", "reverse", "as_text", "from_now", "follow"], _FLAG),
    **dict.fromkeys(["exactly_once", "enabled", "acknowledge", "estimate"], _FLAG),
    **dict.fromkeys(["ca_file", "cert_file", "key_file"], _optional(_FILE)),
    **dict.fromkeys(["merge", "on_position"], _optional(_FUNCTION)),
    **dict.fromkeys(["lock.ttl", "group.ttl", "attempt_timeout", "__init__.timeout"], _PERIOD),
    **dict.fromkeys(["value", "argument", "patch"], _anything),  # the codec, or patch_document, checks them
    **dict.fromkeys(["pool_size", "keys_page.limit", "range_page.limit", "query_page.limit", "members_page.limit"], _POSITIVE),
    "addresses": _addresses,
    "bucket": _object_with("a bucket", "put_many"),
    "by": _kind("an int", int),
    "codec": _object_with("a Codec", "content_type"),
    "delete_prefix.prefix": _kind("a str or bytes that is not empty", str, bytes, bytearray, allows=len),
    "elements": _list_of(_KEY),
    "equal": _not_none(_one_or_list_of(_TERM), "no such filter"),
    "expire.ttl": _TTL,
    "expires_at": _optional(_kind("a datetime", datetime)),
    "function": _FUNCTION,
    "idempotency_key": _optional(_kind("a str that is not empty", str, bytes, allows=len)),
    "insert.prefix": _optional(_KEY),
    "items": _pairs,
    "keys": _list_of(_KEY),
    "limit": _optional(_WHOLE),
    "metadata": _optional(_mapping_of(_TERM)),
    "only_if": _not_empty(_options_of(_TYPE_CONDITIONS), "an unconditional change"),
    "options": _options_of(_TYPE_OPTIONS),
    "poll.wait": _kind("a finite number of seconds", Real, allows=lambda seconds: 0 <= seconds < math.inf),
    "queue": _optional(_not_empty(_TEXT, "all messages")),
    "quorums": _optional(_options_of({name: _optional(check) for name, check in _QUORUMS.items()})),
    "reader": _kind("a str", str, bytes, int),
    "timeout": _optional(_kind("a number of seconds above 0", Real, allows=lambda seconds: seconds > 0)),
    "ttl": _optional(_TTL),
    "wait": _kind("a number of seconds, or math.inf", Real, allows=lambda seconds: not math.isnan(seconds)),
    "where": _not_empty(_mapping_of(_TERM), "an index of one field"),
}

# The parameters of a Patch's methods, some of which have a name with another meaning above.
_PATCH_CHECKS: dict[str, Check] = {
    "by": _kind("a finite number", int, float, Decimal, allows=_is_finite),
    "relation": _kind("==, >, >=, < or <=", str, allows=lambda relation: relation in ("==", ">", ">=", "<", "<=")),
    "set.value": _anything,
}


def checked(method: F, overrides: Mapping[str, Check] = {}) -> F:
    """Makes a method check its arguments. Python itself reports those that are missing or unknown."""
    known = {**_CHECKS, **overrides}
    parameters = list(inspect.signature(method).parameters.values())[1:]
    checks = {p.name: known.get(f"{method.__name__}.{p.name}") or known[p.name] for p in parameters}
    positional = [p.name for p in parameters if p.kind is p.POSITIONAL_OR_KEYWORD]
    further_args = next((p.name for p in parameters if p.kind is p.VAR_POSITIONAL), None)
    further_options = next((p.name for p in parameters if p.kind is p.VAR_KEYWORD), None)
    named = {name: check for name, check in checks.items() if name not in (further_args, further_options)}

    @functools.wraps(method)
    def checking(self: object, /, *args: object, **options: object) -> object:
        values = [named[name](name, value) for name, value in zip(positional, args)]
        rest: Any = args[len(values):]
        if further_args:
            rest = checks[further_args](further_args, rest)
        given = {name: named[name](name, value) for name, value in options.items() if name in named}
        others: Any = {name: value for name, value in options.items() if name not in named}
        if further_options:
            others = checks[further_options](further_options, others)
        return method(self, *values, *rest, **given, **others)

    return cast(F, coroutine_function(checking) if inspect.iscoroutinefunction(method) else checking)


def coroutine_function(method: Callable[..., Any]) -> Callable[..., Any]:
    """Makes a coroutine function of a method that returns a coroutine, which is how unittest.mock knows that it is awaited."""
    @functools.wraps(method)
    async def awaiting(self: Any, /, *args: Any, **kwargs: Any) -> Any:
        return await method(self, *args, **kwargs)

    return awaiting


def checked_change(method: F) -> F:
    """Is like checked, for a method of a Patch."""
    return checked(method, _PATCH_CHECKS)
