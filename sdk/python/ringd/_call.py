"""Sends requests to one member after another, within a deadline."""

import math
import random
import time
from collections.abc import Mapping
from dataclasses import dataclass, field

from ._attempts import Attempts, Retry
from ._cluster import Cluster, Member
from ._encoding import query_string
from ._errors import NoAnswer, RingdError, error_of_response
from ._steps import Response, Send, Sleep, Steps

# In seconds.
BACKOFF_MIN = 0.01
BACKOFF_MAX = 1.0
TRUSTED_FOR = 0.1  # after its last answer, a member needs no probe


@dataclass(slots=True)
class Request:
    method: str
    path: str
    query: Mapping[str, object] = field(default_factory=dict)
    body: bytes = b""
    headers: Mapping[str, str] = field(default_factory=dict)
    slow_by: float = 0
    """How many seconds longer than usual a healthy member may take."""
    silence_max: float = 0
    """See Send."""


class Call:
    """One call by the application. All its requests and their attempts share a deadline."""

    def __init__(self, cluster: Cluster, timeout: float | None = None) -> None:
        self.cluster = cluster
        self.timeout = cluster.timeout if timeout is None else timeout
        self.attempt_timeout = min(cluster.attempt_timeout, self.timeout / 2)
        self.sent_at = 0.0  # when the last attempt began
        self.restart()

    def restart(self) -> None:
        """Starts the timeout again. Long calls do so when they have made progress."""
        self._deadline = time.monotonic() + self.timeout
        self._backoff = BACKOFF_MIN

    def read(self, request: Request) -> Steps[Response]:
        return self.send(request, Attempts(Retry.READ))

    def send(self, request: Request, attempts: Attempts) -> Steps[Response]:
        """Returns the first answer that is no error."""
        tried: set[Member] = set()
        timeout = self.attempt_timeout + request.slow_by
        while time.monotonic() < self._deadline:
            member = self.cluster.pick(tried)
            tried.add(member)
            if self._needs_probe(member, attempts):
                is_ready = yield from self._probe(member)
                if not is_ready:
                    continue
            try:
                return (yield from self._attempt(member, request, attempts, timeout))
            except RingdError as error:
                failure = error
            if not attempts.failed(failure):
                break
            if time.monotonic() - self.sent_at >= timeout:
                timeout *= 2  # the request may be slow at every member
            is_lasting = failure.field == "certificate" or failure.status == 500
            if is_lasting and len(tried) == len(self.cluster.members):
                break
            if failure.status == 429 and not self.cluster.spend_retry():
                break
            if not (yield from self.back_off(failure.retry_after)):
                break
        raise attempts.error()

    def back_off(self, at_least: float = 0) -> Steps[bool]:
        """Waits before a retry. Returns False at once if no time would be left for that."""
        pause = at_least + random.uniform(self._backoff / 2, self._backoff)
        self._backoff = min(2 * self._backoff, BACKOFF_MAX)
        if time.monotonic() + pause >= self._deadline:
            return False
        yield Sleep(pause)
        return True

    def _needs_probe(self, member: Member, attempts: Attempts) -> bool:
        now = time.monotonic()
        if len(self.cluster.members) == 1 or member.avoided_until > now:  # there is no better member
            return False
        return member.avoided_until > 0 or (attempts.is_last_chance() and now - member.answered_at > TRUSTED_FOR)

    def _probe(self, member: Member) -> Steps[bool]:
        if member.avoided_until:
            member.avoid()  # so that only this call waits for it
        try:
            yield Send(member.origin, "GET", "/healthz", {}, b"", self.attempt_timeout / 4, self._deadline)
        except NoAnswer:
            member.avoid()
            return False
        member.answered()
        return True

    def _attempt(self, member: Member, request: Request, attempts: Attempts, timeout: float) -> Steps[Response]:
        query = query_string(request.query)
        target = f"{request.path}?{query}" if query else request.path
        headers = {**self.cluster.headers, **request.headers, **attempts.next_headers()}
        if attempts.is_last_chance():
            timeout = math.inf
        self.sent_at = time.monotonic()
        try:
            response: Response = yield Send(
                member.origin, request.method, target, headers, request.body, timeout, self._deadline, request.silence_max
            )
        except NoAnswer:
            member.avoid()
            raise
        member.answered()
        is_missing_key = response.status == 404 and "/keys/" in request.path and "etag" in response.headers
        if response.status > 300 and not (is_missing_key and attempts.retry is Retry.READ):
            raise error_of_response(response.status, response.body, response.headers.get("retry-after", ""))
        self.cluster.earn_retry()
        return response
