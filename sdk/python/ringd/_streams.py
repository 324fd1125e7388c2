"""Feeds, subscriptions and listings: streams that continue at another member when one fails."""

import json
import time
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any, Literal

from ._call import Call, Request
from ._encoding import Key, V, bytes_field, escape, text_field
from ._entries import Change
from ._errors import RingdError, Unavailable, error_of_problem
from ._scope import Scope
from ._steps import Emit, Invoke, Items, Receive, Steps

# In seconds. Members send a keep-alive every 15 in a feed, and every 5 in a subscription or a listing.
FEED_SILENCE_MAX = 20
TOPIC_SILENCE_MAX = 10
LISTING_SILENCE_MAX = 10
STABLE_AFTER = 1  # a stream that has lasted so long gets a new timeout for reconnecting


@dataclass(frozen=True)
class TopicEvent:
    """The start of a subscription, a message, or a gap in which messages may be missing."""

    kind: Literal["subscribed", "message", "gap"]
    topic: str = ""
    data: bytes = b""
    reason: str = ""
    ongoing: bool = False
    """Whether a gap lasts until the next one."""


class _Events:
    def __init__(self, call: Call, request: Request) -> None:
        self.request = request  # opens the next connection
        self._call = call
        self._opened_at: float | None = None
        self._blocks: deque[bytes] = deque()
        self._rest = b""

    def next(self) -> Steps[tuple[str, str, Any]]:
        """Returns the name, id and data of the next event."""
        while True:
            if self._opened_at is None:
                yield from self._call.read(self.request)
                self._opened_at = time.monotonic()
            if not self._blocks:
                chunk = yield Receive()
                *blocks, self._rest = (self._rest + chunk).split(b"\n\n")
                self._blocks.extend(blocks)
                if not chunk:
                    yield from self._ended(Unavailable("the stream keeps breaking"), self._opened_at)
                continue
            lines = self._blocks.popleft().decode().split("\n")
            fields = {name: value for name, _, value in (line.partition(": ") for line in lines)}
            if fields.get("event") == "error":
                yield from self._ended(error_of_problem(json.loads(fields["data"])["error"]), self._opened_at)
            elif "event" in fields:
                return fields["event"], fields.get("id", ""), json.loads(fields["data"])

    def _ended(self, error: RingdError, opened_at: float) -> Steps[None]:
        if time.monotonic() - opened_at > STABLE_AFTER:
            self._call.restart()
        self._opened_at = None
        self._blocks.clear()
        self._rest = b""
        if not isinstance(error, Unavailable) or not (yield from self._call.back_off()):
            raise error


def follow_feed(
    scope: Scope[V], position: str | None, from_now: bool, follow: bool, collection: Key | None,
    on_position: Callable[[str], object] | None,
) -> Items[Change[V]]:
    query = {"follow": follow, "collection": collection}
    resume = Request("POST", f"{scope.path}/changes", query, silence_max=FEED_SILENCE_MAX)
    begin = replace(resume, method="GET", query={**query, "from": "now" if from_now else "start"})
    events = _Events(scope.call(), replace(resume, body=position.encode()) if position else begin)
    while True:
        name, event_id, data = yield from events.next()
        if name == "change":
            yield Emit(scope.change(data))
        elif name == "position":
            events.request = replace(resume, body=event_id.encode())
            if on_position:
                yield Invoke(on_position, event_id)
            if data["caught_up"] and not follow:
                return


def follow_topic(call: Call, pattern: Key, queue: str | None) -> Items[TopicEvent]:
    events = _Events(call, Request("GET", f"/v1/topics/{escape(pattern)}", {"queue": queue}, silence_max=TOPIC_SILENCE_MAX))
    while True:
        name, event_id, data = yield from events.next()
        if name == "message":
            yield Emit(TopicEvent("message", text_field(data, "topic"), bytes_field(data, "data")))
        elif name == "gap":
            yield Emit(TopicEvent("gap", reason=data["reason"], ongoing=data["ongoing"]))
        elif name == "subscribed" and not events.request.headers:
            events.request.headers = {"Last-Event-ID": event_id}  # later connections then begin with a gap
            yield Emit(TopicEvent("subscribed"))


def list_buckets(call: Call, type: str) -> Items[str]:
    """Emits names only once a cursor follows them. Otherwise they would come again after a broken connection."""
    request = Request("GET", f"/v1/types/{escape(type)}/buckets", slow_by=LISTING_SILENCE_MAX, silence_max=LISTING_SILENCE_MAX)
    cursor = None
    while True:
        yield from call.read(replace(request, query={"cursor": cursor}))
        error: RingdError = Unavailable("the listing keeps breaking")
        names: list[str] = []
        rest = b""
        while chunk := (yield Receive()):
            *lines, rest = (rest + chunk).split(b"\n")
            for line in map(json.loads, lines):
                if "error" in line:
                    error = error_of_problem(line["error"])
                elif "cursor" not in line and "end" not in line:
                    names.append(text_field(line, "bucket"))
                else:
                    for name in names:
                        yield Emit(name)
                    names.clear()
                    if "end" in line:
                        return
                    if line["cursor"] != cursor:
                        call.restart()
                    cursor = line["cursor"]
        if not isinstance(error, Unavailable) or not (yield from call.back_off()):
            raise error
