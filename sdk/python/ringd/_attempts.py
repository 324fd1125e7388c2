"""Decides whether a request may be sent again, and which error its caller gets. sdk/DESIGN.md has the reasons."""

import enum
import os
import time
import uuid

from ._encoding import escape
from ._errors import Conflict, MaybeApplied, NoAnswer, RingdError, ServiceError, Unavailable


class Retry(enum.Enum):
    """What may follow an attempt whose outcome is unknown."""

    READ = enum.auto()  # any number of attempts, because none has an effect
    IDEMPOTENT = enum.auto()  # any number, because a second effect does no harm
    KEYED = enum.auto()  # any number, under one idempotency key
    RESEND = enum.auto()  # one more, under the same request id
    NEVER = enum.auto()


class Attempts:
    """What is known about the attempts of one request."""

    def __init__(self, retry: Retry, idempotency_key: str | None = None) -> None:
        self.retry = retry if idempotency_key is None else Retry.KEYED
        self.maybe_applied = False
        self._has_callers_key = idempotency_key is not None
        self._id = idempotency_key or ""
        if retry is Retry.KEYED and idempotency_key is None:
            self._id = str(uuid.uuid4())
        self._failure: RingdError | None = None

    def next_headers(self) -> dict[str, str]:
        if self.retry is Retry.KEYED:
            return {"Idempotency-Key": escape(self._id)}
        if self.retry is not Retry.RESEND:
            return {}
        if self.maybe_applied:
            return {"Ringd-Request-Id": self._id, "Ringd-Resent": "true"}
        self._id = _uuid7()
        return {"Ringd-Request-Id": self._id}

    def is_last_chance(self) -> bool:
        """Reports whether the request ends if the outcome of the next attempt is unknown."""
        return self.retry is Retry.NEVER or (self.retry is Retry.RESEND and self.maybe_applied)

    def failed(self, error: RingdError) -> bool:
        """Records the failure of an attempt, and reports whether another may follow."""
        if error.status or not (self._failure and self._failure.status):  # an answer says more than a broken connection
            self._failure = error
        if _is_inconclusive(error):
            was_last_chance = self.is_last_chance()
            self.maybe_applied = self.retry is not Retry.READ
            return not was_last_chance
        if self.retry is Retry.KEYED and isinstance(error, Conflict):
            return True  # a lost race is not stored in the receipt, so it does not stop an attempt that arrives later
        if self.retry in (Retry.KEYED, Retry.IDEMPOTENT) and _is_verdict(error):
            self.maybe_applied = False
        return isinstance(error, Unavailable)

    def error(self) -> RingdError:
        """Returns the error of the request, once no more attempts follow."""
        last = self._failure or Unavailable("no member took the request within the timeout")
        # The caller may have used its idempotency key before, and these errors come before a member looks that up.
        is_unchecked = isinstance(last, Unavailable) or last.field in ("request_id", "quota")
        if not self.maybe_applied and not (self._has_callers_key and is_unchecked):
            return last
        error = MaybeApplied(f"the write may have been applied: {last}")
        error.status = last.status
        error.__cause__ = last
        if self.retry is Retry.KEYED:
            error.idempotency_key = self._id
        return error


def _is_inconclusive(error: RingdError) -> bool:
    if isinstance(error, NoAnswer):
        return error.was_sent
    return error.status >= 500 and error.status != 503


def _is_verdict(error: RingdError) -> bool:
    """Reports whether the error holds for all attempts, unlike a failed login, for example."""
    return error.status in (409, 412) or (error.status, error.field) == (404, "key") or isinstance(error, ServiceError)


def _uuid7() -> str:
    random = os.urandom(9).hex()
    return f"{time.time_ns() // 1_000_000:012x}7{random[:3]}8{random[3:]}"
