"""Consumer groups."""

from contextlib import suppress
from typing import Any, Generic

from ._asyncio import Async
from ._attempts import Attempts, Retry
from ._blocking import Blocking
from ._call import Call, Request
from ._encoding import V, duration, escape
from ._entries import Change
from ._errors import RingdError
from ._json import to_json
from ._methods import D, Driven, iteration, operation
from ._scope import Scope
from ._steps import Emit, Items, Steps

# In seconds.
WAIT = 10
CATCH_UP_WAIT = 3  # a member may wait so long for a reader that has not caught up, whatever that asks for


class Group(Driven[D], Generic[D, V]):
    """One reader of a consumer group, for one thread or task. Each change reaches some reader at least once.

    As a context manager, it leaves the group at the end. After an exception, its last batch comes again.
    """

    def __init__(self, driver: D, scope: Scope[V], name: str, reader: str, from_now: bool, ttl: float) -> None:
        self._driver = driver
        self._scope = scope
        self._path = f"{scope.path}/groups/{escape(name)}"
        self._reader = reader
        self._query = {"reader": reader, "from": "now" if from_now else "start", "ttl": duration(ttl)}
        self._receipt = ""  # of the batch that the next request acknowledges

    @iteration
    def changes(self, *, follow: bool = True) -> Items[Change[V]]:
        """Iterates over this reader's changes, and acknowledges each batch once the loop has handled all of it."""
        while True:
            batch = yield from self._poll(WAIT if follow else 0)
            for change in batch["changes"]:
                yield Emit(self._scope.change(change))
            self._receipt = batch["receipt"]
            if batch["caught_up"] and not follow:
                return

    @operation
    def poll(self, *, wait: float = WAIT) -> Steps[list[Change[V]]]:
        """Acknowledges the last batch, and returns the next. That is empty if nothing has changed for wait seconds."""
        batch = yield from self._poll(wait)
        self._receipt = batch["receipt"]
        return [self._scope.change(change) for change in batch["changes"]]

    @operation
    def leave(self, *, acknowledge: bool = True) -> Steps[None]:
        """Acknowledges the last batch, and hands this reader's share to the others."""
        return self._leave(acknowledge)

    def _poll(self, wait: float) -> Steps[Any]:
        slow_by = max(wait, CATCH_UP_WAIT)
        query = {**self._query, "wait": duration(wait)}
        request = Request("POST", f"{self._path}/poll", query, to_json({"receipt": self._receipt}), slow_by=slow_by)
        request.skips_pool = True
        # There is time to wait at a frozen member, and then at another.
        response = yield from Call(self._scope.cluster, self._scope.timeout + 2 * slow_by).read(request)
        self._receipt = ""
        return response.json()

    def _leave(self, acknowledge: bool) -> Steps[None]:
        body = to_json({"receipt": self._receipt if acknowledge else ""})
        self._receipt = ""
        request = Request("POST", f"{self._path}/leave", {"reader": self._reader}, body)
        yield from self._scope.call().send(request, Attempts(Retry.IDEMPOTENT))

    def _exit(self, failure: object) -> Steps[None]:
        if failure is None:
            yield from self._leave(True)
            return
        with suppress(RingdError):  # the application's exception matters more
            yield from self._leave(False)

    def __enter__(self: "Group[Blocking, V]") -> "Group[Blocking, V]":
        return self

    def __exit__(self: "Group[Blocking, V]", failure: object, *_: object) -> None:
        self._driver.run(self._exit(failure))

    async def __aenter__(self: "Group[Async, V]") -> "Group[Async, V]":
        return self

    async def __aexit__(self: "Group[Async, V]", failure: object, *_: object) -> None:
        await self._driver.run(self._exit(failure))
