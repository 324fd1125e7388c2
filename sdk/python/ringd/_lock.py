"""Locks whose leases renew themselves."""

import secrets
import time
from asyncio import CancelledError
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, cast

from ._asyncio import Async
from ._attempts import Attempts, Retry
from ._blocking import Blocking
from ._call import Call, Request
from ._encoding import Key, duration, escape
from ._errors import ConditionFailed, Conflict, LockLost, MaybeApplied, RingdError
from ._methods import D, Driven, awaited, operation
from ._scope import Scope
from ._steps import Sleep, Steps


@dataclass
class _Lease:
    id: str
    token: int
    valid_until: float

    def left(self) -> float:
        return self.valid_until - time.monotonic()


class BaseLock(Driven[D]):
    """A lock that is renewed in the background while it is held. Each holder needs an object of its own.

    As a context manager, it raises ConditionFailed if it waits in vain, and LockLost at the end if it was lost.
    """

    def __init__(self, driver: D, scope: Scope[Any], name: Key, ttl: float, wait: float, holder: str) -> None:
        self._driver = driver
        self._scope = scope
        self._path = f"{scope.path}/locks/{escape(name)}"
        self._ttl = ttl
        self._wait = wait
        self._holder = holder
        self._lease: _Lease | None = None
        self._stop_renewing: Callable[[], object]

    @property
    def held(self) -> bool:
        """Whether the lease can still be relied on. Check it before each step of the work."""
        return self._lease is not None and self._lease.left() > 0

    @property
    def token(self) -> int:
        """The fencing token, which is above that of every earlier holder."""
        return self._acquired().token

    @operation
    def acquire(self) -> Steps[bool]:
        """Takes the lock. Returns False if somebody else has held it for the whole wait."""
        return self._acquire()

    @operation
    def release(self) -> Steps[None]:
        """Frees the lock, or leaves it to expire if no member answers. Raises LockLost if it was lost before."""
        return self._release()

    def _acquired(self) -> _Lease:
        if self._lease is None:
            raise RuntimeError("the lock is not acquired")
        return self._lease

    def _call(self, timeout: float) -> Call:
        call = Call(self._scope.cluster, timeout)
        call.attempt_timeout = min(call.attempt_timeout, self._ttl / 5)  # leaves time to fail over within a lease
        return call

    def _acquire(self) -> Steps[bool]:
        if self._lease:
            raise RuntimeError("the lock is already acquired: each holder needs an object of its own")
        lease_id = secrets.token_hex(16)
        request = Request("POST", self._path, {"lease_id": lease_id, "ttl": duration(self._ttl)}, self._holder.encode())
        request.delays_cancellation = True  # or the request could take the lock after its release
        waiting = Call(self._scope.cluster, self._wait)
        while True:
            call = self._call(self._scope.timeout)
            try:
                response = yield from call.send(request, Attempts(Retry.IDEMPOTENT))
                break
            except (ConditionFailed, Conflict):
                if not (yield from waiting.back_off()):
                    return False
            except (CancelledError, KeyboardInterrupt, MaybeApplied):
                yield from self._free({"lease_id": lease_id}, 2 * call.attempt_timeout)
                raise
        granted = response.json()
        self._lease = _Lease(lease_id, int(granted["token"]), call.sent_at + granted["valid_for_ms"] / 1000)
        self._stop_renewing = self._driver.spawn(self._renew(self._lease))
        return True

    def _renew(self, lease: _Lease) -> Steps[None]:
        request = Request("PUT", self._path, {"lease_id": lease.id, "token": lease.token, "ttl": duration(self._ttl)})
        request.skips_pool = True
        while lease.left() > 0:
            yield Sleep(max(lease.left() / 3, 0.01))
            call = self._call(lease.left())
            try:
                response = yield from call.send(request, Attempts(Retry.IDEMPOTENT))
            except (ConditionFailed, RuntimeError):  # the lease has ended, or the client is closed
                lease.valid_until = 0
            except RingdError:
                continue
            else:
                if lease.left() > 0:  # a lock that was reported as lost stays lost
                    lease.valid_until = call.sent_at + response.json()["valid_for_ms"] / 1000

    def _release(self) -> Steps[None]:
        lease = self._acquired()
        was_held = self.held
        self._lease = None
        self._stop_renewing()
        was_gone = yield from self._free({"lease_id": lease.id, "token": lease.token}, min(self._scope.timeout, self._ttl))
        if not was_held:
            raise LockLost("the lease of the lock could not be renewed in time")
        if was_gone and lease.left() > 0:  # otherwise the lock may have expired during the release
            raise LockLost("the lock had expired or was deleted before its release")

    def _free(self, lease: dict[str, object], timeout: float) -> Steps[bool]:
        """Reports whether it is certain that the lease had lost the lock before."""
        request = Request("DELETE", self._path, lease, skips_pool=True, delays_cancellation=True)
        attempts = Attempts(Retry.IDEMPOTENT)
        try:
            response = yield from self._call(timeout).send(request, attempts)
        except RingdError:
            return False
        return not response.json()["released"] and not attempts.maybe_applied

    def _enter(self) -> Steps[None]:
        if not (yield from self._acquire()):
            raise ConditionFailed("somebody else holds the lock")

    def _exit(self, failure: object) -> Steps[None]:
        try:
            yield from self._release()
        except LockLost:
            if failure is None:
                raise

    def __enter__(self: "BaseLock[Blocking]") -> "Lock":
        if not isinstance(self._driver, Blocking):
            raise TypeError('a lock of an AsyncClient needs "async with"')
        self._driver.run(self._enter())
        return cast(Lock, self)

    def __exit__(self: "BaseLock[Blocking]", failure: object, *_: object) -> None:
        self._driver.run(self._exit(failure))

    async def __aenter__(self: "BaseLock[Async]") -> "AsyncLock":
        if not isinstance(self._driver, Async):
            raise TypeError('a lock of a blocking Client needs "with"')
        await self._driver.run(self._enter())
        return cast(AsyncLock, self)

    async def __aexit__(self: "BaseLock[Async]", failure: object, *_: object) -> None:
        await self._driver.run(self._exit(failure))


class Lock(BaseLock[Blocking]):
    """A lock of a Client."""


@awaited
class AsyncLock(BaseLock[Async]):
    """A lock of an AsyncClient."""
