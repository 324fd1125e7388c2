"""The errors that callers see, and how they follow from a member's answer."""

import json
from typing import Any


class RingdError(Exception):
    """The base of all errors. A write that raises one had no effect, unless it is MaybeApplied or BatchError."""

    status: int = 0
    """The HTTP status, or 0 if there was no answer."""
    field: str = ""
    """The part of the request that is wrong, or a reason such as "no_bucket_type"."""
    retry_after: float = 0
    """For how many seconds an overloaded member has asked to be left alone."""

    # The defaults are those of a proxy's answer, which proves nothing.
    _was_refused = False  # this attempt was not sent, or a member has refused it
    _maybe_applied = True  # no member has said that neither this attempt nor an earlier one was applied
    _is_lasting = False  # a member has said that a retry is useless


class InvalidRequest(RingdError):
    """The request is wrong or too large, and would be refused again."""


class Denied(RingdError):
    """The login has failed, or a grant is missing."""


class NotFound(RingdError):
    """There is no such bucket type or service, or no value to patch."""


class ConditionFailed(RingdError):
    """A condition of the write does not hold."""


class Conflict(RingdError):
    """Other writes kept coming first, or a bucket type exists with other options."""


class Unavailable(RingdError):
    """Members were down or overloaded for too long. The request had no effect."""


class MaybeApplied(RingdError):
    """The write may have been applied, or may still be. Repeating the call may apply it twice."""

    idempotency_key: str | None = None
    """If the write had one, repeat the call with it to learn the outcome."""


class ServiceError(RingdError):
    """The method of a service has returned an error."""

    code: str = ""


class SiblingsError(RingdError):
    """A key has several different values, and its bucket has no merge function."""


class DecodeError(RingdError, ValueError):
    """The bucket's codec can't decode a stored value."""

    key: str = ""


class LockLost(RingdError):
    """A lock's lease has ended before its release, so somebody else may have held the lock meanwhile."""


class BatchError(RingdError):
    """Some items of a batch have failed. The others have succeeded."""

    results: list[Any]
    """For each item, in their order: its result, or its RingdError."""


class NoAnswer(Unavailable):
    """A connection has failed or timed out."""


_CLASS_OF_STATUS = {401: Denied, 403: Denied, 404: NotFound, 408: Unavailable, 409: Conflict, 412: ConditionFailed}
# An error in a batch or a stream has no status. No item of a batch has a condition, so "precondition" is a lost race.
_STATUS_OF_CODE = {"usage": 400, "denied": 403, "not_found": 404, "precondition": 409, "unavailable": 503, "unknown": 504}


def error_of_problem(problem: dict[str, Any], status: int = 0) -> RingdError:
    """Translates the field "error" of an answer. The result describes one attempt, not the whole call."""
    status = status or _STATUS_OF_CODE.get(problem["code"], 500)
    error: RingdError
    if status == 422 and problem["code"] == "failed":
        error = ServiceError(problem["message"])
        error.code = problem.get("service_code", "")
    elif status == 429 or status >= 500:
        error = Unavailable(problem["message"])
    else:
        error = _CLASS_OF_STATUS.get(status, InvalidRequest)(problem["message"])
    error.status = status
    error.field = problem.get("field", "")
    if isinstance(problem.get("maybe_applied"), bool):  # only a member sends it
        error._was_refused = problem["code"] != "unknown"
        error._maybe_applied = problem["maybe_applied"]
        error._is_lasting = problem.get("lasting") is True
    return error


def error_of_response(status: int, body: bytes, retry_after: str) -> RingdError:
    try:
        error = error_of_problem(json.loads(body)["error"], status)
    except (ValueError, KeyError, TypeError):  # a proxy has answered, or the request was a HEAD
        message = f"HTTP status {status} {body[:200].decode(errors='replace')}".strip()
        error = error_of_problem({"code": "", "message": message}, status)
    if retry_after.isdecimal():
        error.retry_after = int(retry_after)
    return error
