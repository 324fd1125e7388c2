"""Consumer groups."""

import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Generic

from ._asyncio import Async
from ._attempts import Attempts, Retry
from ._blocking import Blocking
from ._call import Call, Request
from ._encoding import V, duration, escape
from ._entries import Change
from ._errors import NotFound, RingdError
from ._json import to_json
from ._methods import D, Driven, iteration, operation
from ._scope import Scope
from ._steps import Emit, Items, Sleep, Steps

# In seconds.
WAIT = 10
CATCH_UP_WAIT = 3  # a member may wait so long for a reader that has not caught up, whatever that asks for
RENEWED_FOR = 300  # after a poll. A reader that hangs then loses its share, as one with a stream does
# Once a member of 0.8 has refused a renewal, polls ask for at least this ttl, for this long.
TTL_WITHOUT_RENEWALS = 60
WITHOUT_RENEWALS_FOR = 3600


class Group(Driven[D], Generic[D, V]):
    """One reader of a consumer group, for one thread or task. Each change reaches some reader at least once.

    As a context manager, it leaves the group at the end. After an exception, its last batch comes again.
    """

    def __init__(self, driver: D, scope: Scope[V], name: str, reader: str, from_now: bool, ttl: float) -> None:
        self._driver = driver
        self._scope = scope
        self._path = f"{scope.path}/groups/{escape(name)}"
        self._reader = reader
        self._query = {"reader": reader, "from": "now" if from_now else "start"}
        self._ttl = ttl
        self._cannot_renew_until = 0.0
        self._stop_renewing: Callable[[], object] = lambda: None
        self._receipt = ""  # of the batch that the next request acknowledges

    @iteration
    def changes(self, *, follow: bool = True) -> Items[Change[V]]:
        """Iterates over this reader's changes, and acknowledges each batch once the loop has handled all of it."""
        while True:
            batch = yield from self._poll(WAIT if follow else 0)
            stop_renewing = self._stop_renewing
            try:
                for change in batch["changes"]:
                    yield Emit(self._scope.change(change))
            finally:
                stop_renewing()  # also if the loop is left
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
        self._stop_renewing()
        slow_by = max(wait, CATCH_UP_WAIT)
        ttl = max(self._ttl, TTL_WITHOUT_RENEWALS) if time.monotonic() < self._cannot_renew_until else self._ttl
        query = {**self._query, "ttl": duration(ttl), "wait": duration(wait)}
        request = Request("POST", f"{self._path}/poll", query, to_json({"receipt": self._receipt}), slow_by=slow_by)
        request.skips_pool = True
        # There is time to wait at a frozen member, and then at another.
        response = yield from Call(self._scope.cluster, self._scope.timeout + 2 * slow_by).read(request)
        self._receipt = ""
        batch = response.json()
        self._stop_renewing = self._driver.spawn(self._renew(batch["receipt"], ttl))
        return batch

    def _renew(self, receipt: str, ttl: float) -> Steps[None]:
        query = {"reader": self._reader, "ttl": duration(ttl)}
        request = Request("POST", f"{self._path}/renew", query, to_json({"receipt": receipt}), skips_pool=True)
        end = time.monotonic() + RENEWED_FOR
        while time.monotonic() + ttl < end:
            yield Sleep(ttl / 3)
            try:
                response = yield from Call(self._scope.cluster, ttl / 2).send(request, Attempts(Retry.IDEMPOTENT))
            except NotFound:
                self._cannot_renew_until = time.monotonic() + WITHOUT_RENEWALS_FOR
            except RingdError:
                continue
            except RuntimeError:  # the client is closed
                return
            else:
                if not response.json()["renewed"]:
                    return

    def _leave(self, acknowledge: bool) -> Steps[None]:
        self._stop_renewing()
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
