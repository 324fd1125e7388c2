"""Sends requests to one member after another, within a deadline."""

import math
import os
import random
import time
from collections.abc import Mapping
from dataclasses import dataclass, field

from ._attempts import Attempts, Retry
from ._cluster import AVOID_FOR, Cluster, Member
from ._encoding import query_string
from ._errors import MaybeApplied, NoAnswer, RingdError, error_of_response
from ._steps import Response, Send, Sleep, Steps

# In seconds.
BACKOFF_MIN = 0.01
BACKOFF_MAX = 1.0
TRUSTED_FOR = 0.1  # after a probe, a member needs no other

PROBES_MAX = 10  # before one attempt. If one of three members is frozen, all ten reach it once in 59,000 times
ROUTE = "X-Ringd-Route"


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
    """See Send, also for the next fields."""
    skips_pool: bool = False
    delays_cancellation: bool = False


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

    def write(self, request: Request, retry: Retry, idempotency_key: str | None) -> Steps[Response]:
        """Is like send, and provides the series that the rule may ask for."""
        series = self.cluster.series.take(request.path) if retry is Retry.SERIES else None
        try:
            response = yield from self.send(request, Attempts(retry, idempotency_key, series))
        except RingdError as error:
            if series and not isinstance(error, MaybeApplied):
                series.release()
            raise
        if series:
            series.release()
        return response

    def send(self, request: Request, attempts: Attempts) -> Steps[Response]:
        """Returns the first answer that is no error."""
        tried: set[Member] = set()
        timeout = self.attempt_timeout + request.slow_by
        has_timed_out = False
        while member := (yield from self._choose(tried, has_timed_out or attempts.is_last_chance())):
            try:
                return (yield from self._attempt(member, request, attempts, timeout))
            except RingdError as error:
                failure = error
            if not attempts.failed(failure):
                break
            if time.monotonic() - self.sent_at >= timeout:
                has_timed_out = True
                timeout *= 2  # the request may be slow at every member
            is_lasting = failure.field == "certificate" or failure.status == 500
            if is_lasting and len(tried) >= len(self.cluster.members):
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

    def _choose(self, tried: set[Member], needs_proof: bool) -> Steps[Member | None]:
        """Returns the member for the next attempt, or None after the deadline. With needs_proof, it has just answered."""
        probes_end = (time.monotonic() + self._deadline) / 2  # all members may be too slow for a probe
        for _ in range(PROBES_MAX):
            now = time.monotonic()
            if now >= self._deadline:
                return None
            member = self.cluster.pick(tried)
            tried.add(member)
            is_unproven = needs_proof and now - member.probed_at > TRUSTED_FOR
            is_last_resort = member.avoided_until > now
            is_returning = member.avoided_until and not is_last_resort
            if now >= probes_end or not (is_unproven or is_returning):
                return member
            try:
                if (yield from self._probe(member)):
                    break
                yield from self.back_off()
            except NoAnswer as error:
                member.avoid()
                if is_last_resort and error._was_refused:  # no connection: the attempt will say why
                    break
        return member if time.monotonic() < self._deadline else None

    def _probe(self, member: Member) -> Steps[bool]:
        """Tries a new route. Returns False if a load balancer answers that it reaches no member."""
        timeout = self.attempt_timeout / 4
        if member.probing_until > time.monotonic():
            return (yield from self._await_probe(member, timeout))
        member.probing_until = time.monotonic() + timeout
        if member.avoided_until:
            member.avoid()  # so that only this call waits for it
        route = os.urandom(8).hex()
        try:
            response: Response = yield Send(
                member, "GET", "/healthz", {ROUTE: route}, b"", timeout, self._deadline, skips_pool=True
            )
        finally:
            member.probing_until = 0
        if response.status >= 500:
            if error_of_response(response.status, response.body, "").field == "port":
                return True  # the attempt will be refused at once, and say why
            return False
        member.route = route
        member.probed_at = time.monotonic()
        member.answered()
        return True

    def _await_probe(self, member: Member, timeout: float) -> Steps[bool]:
        """Returns the result of another call's probe. With a probe each, a burst of calls would open as many connections."""
        began = time.monotonic()
        awaited = member.probing_until
        while member.probing_until == awaited and (waited := time.monotonic() - began) < timeout:
            yield Sleep(max(waited / 2, 0.001))
        return member.probed_at > began

    def _attempt(self, member: Member, request: Request, attempts: Attempts, timeout: float) -> Steps[Response]:
        query = query_string(request.query)
        target = f"{request.path}?{query}" if query else request.path
        headers = {**self.cluster.headers, **request.headers, **attempts.next_headers()}
        if attempts.is_last_chance():
            timeout = math.inf
        self.sent_at = time.monotonic()
        if self.sent_at - member.probed_at < AVOID_FOR:
            headers[ROUTE] = member.route
        try:
            response: Response = yield Send(
                member, request.method, target, headers, request.body, timeout, self._deadline,
                request.silence_max, request.skips_pool, request.delays_cancellation,
            )
        except NoAnswer:
            member.avoid()
            raise
        member.answered()
        if attempts.retry is not Retry.READ and self.cluster.loses_answer and self.cluster.loses_answer():
            raise NoAnswer(f"{member.origin}: the test has lost the answer")
        is_missing_key = response.status == 404 and "/keys/" in request.path and "etag" in response.headers
        if response.status > 300 and not (is_missing_key and attempts.retry is Retry.READ):
            raise error_of_response(response.status, response.body, response.headers.get("retry-after", ""))
        self.cluster.note_success()
        return response
