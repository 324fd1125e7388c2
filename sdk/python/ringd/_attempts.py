"""Decides whether a request may be sent again, and which error its caller gets. sdk/DESIGN.md has the reasons."""

import enum
import os
import re
import time
import uuid
import weakref

from ._encoding import escape, to_text
from ._errors import ConditionFailed, Conflict, MaybeApplied, RingdError, ServiceError, Unavailable
from ._series import PREFIX, InsertSeries, Series

FIRST_ATTEMPT = "Ringd-First-Attempt"
UNFIT_FOR_HEADER = re.compile(r"[\x00-\x1f\x7f]|^ | \Z")

REST_FOR = 600  # seconds for which a refused series gives way to receipts. Each refusal costs about as much as a write

_resting_until: weakref.WeakKeyDictionary[Series | InsertSeries, float] = weakref.WeakKeyDictionary()


class Retry(enum.Enum):
    """What may follow an attempt whose outcome is unknown."""

    READ = enum.auto()  # any number of attempts, because none has an effect
    IDEMPOTENT = enum.auto()  # any number, because a second effect does no harm
    KEYED = enum.auto()  # any number, under one idempotency key
    SERIES = enum.auto()  # the same, but the key is from a series, which needs no receipt
    RESEND = enum.auto()  # one more, under the same request id
    NEVER = enum.auto()


class Attempts:
    """What is known about the attempts of one request."""

    def __init__(self, retry: Retry, idempotency_key: str | None = None, series: Series | InsertSeries | None = None) -> None:
        self.retry = retry
        self.maybe_applied = False
        self.was_late = False  # a member has refused the first attempt for its age
        self._has_callers_key = idempotency_key is not None
        self._id = ""
        self._series = series
        self._failure: RingdError | None = None
        if idempotency_key is not None:
            self._id = to_text(idempotency_key)
            self.maybe_applied = self._id.startswith(PREFIX)  # the caller has it from a MaybeApplied
            self.retry = Retry.SERIES if self.maybe_applied else Retry.KEYED
        elif series and _resting_until.get(series, 0) <= time.monotonic():
            self._id = series.next_key()
        elif self._is_keyed():
            self._use_receipt()

    def next_headers(self) -> dict[str, str]:
        if self.retry is Retry.SERIES:
            return {"Idempotency-Key": self._id, FIRST_ATTEMPT: "false" if self.maybe_applied else "true"}
        if self.retry is Retry.KEYED:
            return {"Idempotency-Key": UNFIT_FOR_HEADER.sub(lambda unfit: escape(unfit[0]), self._id)}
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
        if not self._failure or _weight(error) >= _weight(self._failure):
            self._failure = error
        if self._is_inconclusive(error):
            was_last_chance = self.is_last_chance()
            self.maybe_applied = self.retry is not Retry.READ
            return isinstance(error, Unavailable) and not error._is_lasting and not was_last_chance
        if self.retry is Retry.SERIES and error.status == 400:
            return self._series_refused(error)
        if self._is_keyed() and isinstance(error, Conflict):
            return True  # a lost race is not stored, so it does not stop an attempt that arrives later
        if _is_verdict(error):
            self.maybe_applied = False
        return isinstance(error, Unavailable)

    def error(self) -> RingdError:
        """Returns the error of the request, once no more attempts follow."""
        last = self._failure or Unavailable("no member took the request within the timeout")
        doubts_earlier_call = self._has_callers_key and last._maybe_applied
        if not self.maybe_applied and not doubts_earlier_call:
            return last
        error = MaybeApplied(f"the write may have been applied: {last}")
        error.status = last.status
        error.__cause__ = last
        if self._is_keyed():
            error.idempotency_key = self._id
        return error

    def _is_keyed(self) -> bool:
        return self.retry in (Retry.KEYED, Retry.SERIES)

    def _is_inconclusive(self, error: RingdError) -> bool:
        """Reports whether the attempt that has failed may itself have had an effect."""
        if error._was_refused and error.status and not (self._is_keyed() or self.maybe_applied):
            return error._maybe_applied  # the member can mean no other attempt
        return not error._was_refused

    def _use_receipt(self) -> None:
        self.retry = Retry.KEYED
        self._id = str(uuid.uuid4())

    def _series_refused(self, error: RingdError) -> bool:
        """Handles a refusal that may be due to the series: by a member of 0.8, a full key or a wrong clock."""
        if self.maybe_applied:
            return error.field == FIRST_ATTEMPT  # another member may not have been rolled back
        self.was_late = error.field == "Idempotency-Key"
        if self._series and (self.was_late or error.field == "request_id"):
            _resting_until[self._series] = time.monotonic() + REST_FOR
        if self.was_late:
            self.maybe_applied = True  # the member may have got a proxy's second copy
        else:
            self._use_receipt()
        return True


def _weight(error: RingdError) -> int:
    """Ranks errors by how much they tell the caller: a member's answer, another cluster's answer, and a broken connection."""
    if error.status:
        return 2
    return 1 if error.field == "cluster" else 0


def _is_verdict(error: RingdError) -> bool:
    """Reports whether a member has refused all attempts. It can know that only if it got as far as the stored key."""
    is_about_value = isinstance(error, (ConditionFailed, Conflict, ServiceError)) or (error.status, error.field) == (404, "key")
    return is_about_value and not error._maybe_applied


def _uuid7() -> str:
    random = os.urandom(9).hex()
    return f"{time.time_ns() // 1_000_000:012x}7{random[:3]}8{random[3:]}"
