"""Splits items into batches, and retries each item that has failed by the rules for a single request."""

from collections import deque
from collections.abc import Iterator, Mapping, Sequence
from copy import copy
from dataclasses import replace
from typing import Any, TypeAlias

from ._attempts import Attempts, Retry
from ._call import Call, Request
from ._errors import BatchError, MaybeApplied, RingdError, error_of_problem
from ._json import to_json
from ._steps import Steps, T

# A batch of this size ends well within the timeout of an attempt.
ITEMS_MAX = 100
BYTES_MAX = 1 << 20

Result: TypeAlias = dict[str, Any] | RingdError


def send_batches(call: Call, request: Request, retry: Retry, items: Sequence[Mapping[str, object]]) -> Steps[list[Result]]:
    results: list[Result] = []
    for batch in _split(items):
        outcomes = yield from _send_batch(call, request, retry, batch)
        results += outcomes
        if not all(isinstance(outcome, RingdError) for outcome in outcomes):
            call.restart()
    return results


def all_succeeded(results: Sequence[T | RingdError]) -> list[T]:
    """Returns the results, or raises BatchError if one of them is an error."""
    failures = [result for result in results if isinstance(result, RingdError)]
    if failures:
        error = BatchError(f"{len(failures)} of {len(results)} items have failed, the first with: {failures[0]}")
        error.results = list(results)
        raise error
    return [result for result in results if not isinstance(result, RingdError)]


def _encode(item: Mapping[str, object]) -> bytes:
    """Is like to_json, which would take long to find that a value in base64 has nothing to escape."""
    fields = dict(item)
    value = fields.pop("value_b64", None)
    if value is None:
        return to_json(fields)
    return b'{"value_b64":"%b",%b' % (str(value).encode(), to_json(fields).removeprefix(b"{"))


def _split(items: Sequence[Mapping[str, object]]) -> Iterator[list[bytes]]:
    batch: list[bytes] = []
    size = 0
    for item in map(_encode, items):
        if batch and (len(batch) == ITEMS_MAX or size + len(item) > BYTES_MAX):
            yield batch
            batch = []
            size = 0
        batch.append(item)
        size += len(item)
    if batch:
        yield batch


def _send_batch(call: Call, request: Request, retry: Retry, items: list[bytes]) -> Steps[list[Result]]:
    results: list[Result] = [{} for _ in items]
    series = call.cluster.series.take(request.path) if retry is Retry.SERIES else None
    pending = deque([(Attempts(retry, series=series), list(range(len(items))))])
    while pending:
        attempts, indexes = pending.popleft()
        body = b'{"items":[%b]}' % b",".join(items[i] for i in indexes)
        try:
            response = yield from call.send(replace(request, body=body), attempts)
        except RingdError as error:
            for i in indexes:
                results[i] = error
            continue
        # Items that may have been applied need other headers than those that were not.
        again: dict[tuple[Retry, bool], tuple[Attempts, list[int]]] = {}
        for i, result in zip(indexes, response.json()["results"], strict=True):
            results[i] = result
            if "error" in result:
                own = copy(attempts)
                if own.failed(error_of_problem(result["error"])):
                    again.setdefault((own.retry, own.maybe_applied), (own, []))[1].append(i)
                results[i] = own.error()
        if again and (yield from call.back_off()):
            pending.extend(again.values())
    if series and not any(isinstance(result, MaybeApplied) for result in results):
        series.release()
    return results
