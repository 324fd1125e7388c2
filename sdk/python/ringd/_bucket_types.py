"""Creates and changes bucket types. Any number of processes may do so at once, and members compare the options."""

import math
import time
from collections.abc import Mapping, Sequence
from typing import TypeAlias

from ._attempts import Attempts, Retry
from ._call import Call, Request
from ._cluster import Cluster
from ._encoding import duration, escape
from ._errors import ConditionFailed, Conflict, Unavailable
from ._json import to_json
from ._steps import Steps

TypeOption: TypeAlias = str | float | Sequence[str] | None
TypeCondition: TypeAlias = TypeOption | Sequence[float]

INDEX_WAIT = 5  # seconds for which one request waits at a member


def declare_type(call: Call, name: str, options: Mapping[str, TypeOption]) -> Steps[None]:
    fields = _fields_of(options)
    try:
        yield from _send(call, "PUT", name, fields)
    except Conflict as error:
        if error.field != "indexes":
            raise
        indexes = fields.pop("indexes")
        yield from _send(call, "PUT", name, fields)  # a declaration that is refused for another option adds nothing
        yield from _send(call, "PATCH", name, {"indexes": indexes})


def update_type(call: Call, name: str, options: Mapping[str, TypeOption], only_if: Mapping[str, TypeCondition]) -> Steps[None]:
    response = yield from call.read(Request("GET", _path_of(name)))
    fixed = {option: response.json()[option] for option in ("data", "strict", "separator", "n")}
    fields = _fields_of(options)
    # Any user may find out that there is nothing to change. Only an administrator may send the change.
    while (condition := (yield from _condition_met(call, name, fixed, only_if))) is not None:
        if (yield from _has(call, name, fixed | fields)):
            return
        try:
            yield from _send(call, "PATCH", name, fields | {"only_if": condition} if condition else fields)
            return
        except ConditionFailed:  # another process came first. The type may now have another of the listed TTLs
            if not (yield from call.back_off()):
                raise Conflict("other changes of the bucket type came first until the timeout") from None


def _condition_met(
    call: Call, name: str, fixed: dict[str, object], only_if: Mapping[str, TypeCondition]
) -> Steps[dict[str, object] | None]:
    """Returns only_if as members take it, with that one of its TTLs which the type has. Returns None if it does not hold."""
    if not only_if:
        return {}
    ttls = only_if.get("ttl")
    for ttl in ttls if isinstance(ttls, list) else [ttls]:
        condition = _fields_of({**only_if, "ttl": ttl})
        if (yield from _has(call, name, fixed | condition)):
            return condition
    return None


def wait_for_index(cluster: Cluster, name: str, index: str, timeout: float) -> Steps[None]:
    deadline = time.monotonic() + timeout
    while True:
        wait = max(min(deadline - time.monotonic(), INDEX_WAIT), 0)
        request = Request("GET", f"{_path_of(name)}/index-progress", {"index": index, "wait": duration(wait)}, slow_by=wait)
        response = yield from Call(cluster, cluster.timeout + wait).read(request)
        progress = response.json()
        if progress["ready"] == progress["partitions"]:
            return
        if time.monotonic() >= deadline:
            built = f"{progress['ready']} of {progress['partitions']} partitions"
            raise Unavailable(f"the index {index} is built in only {built}: {progress.get('waits_for', '')}")


def _has(call: Call, name: str, fields: Mapping[str, object]) -> Steps[bool]:
    """Reports whether a type that exists has these options. Any user may ask that."""
    try:
        yield from _send(call, "PUT", name, fields)
    except Conflict:
        return False
    return True


def _send(call: Call, method: str, name: str, fields: Mapping[str, object]) -> Steps[None]:
    request = Request(method, _path_of(name), body=to_json(fields), slow_by=call.timeout / 4)
    yield from call.send(request, Attempts(Retry.IDEMPOTENT))
    call.cluster.types.pop(name, None)


def _path_of(name: str) -> str:
    return f"/v1/types/{escape(name)}"


def _fields_of(options: Mapping[str, TypeCondition]) -> dict[str, object]:
    fields: dict[str, object] = {option: value for option, value in options.items() if value is not None}
    for option in "ttl", "request_timeout", "feed_retention":
        seconds = options.get(option)
        if seconds is not None and not isinstance(seconds, Sequence):
            fields[option] = duration(0 if seconds == math.inf else seconds)
    return fields
