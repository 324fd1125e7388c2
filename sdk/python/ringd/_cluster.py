"""What all calls of a client share. Threads change it without a lock: a lost update costs at most one more attempt."""

import math
import random
import time
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlsplit

from ._series import SeriesPool

DEFAULT_PORT = 7602
AVOID_FOR = 5  # seconds for which a member that did not answer gets no requests
# The budget for retries after "overloaded" allows a burst of them, and then one for every ten successes.
BUDGET_MAX = 100.0
BUDGET_PER_SUCCESS = 0.1


@dataclass(eq=False)
class Member:
    origin: str
    route: str = ""
    """The route of the last probe that was answered. A load balancer sends all requests of a route to one member."""
    probed_at: float = -math.inf
    probing_until: float = 0
    """When the probe that is under way times out, or 0."""
    avoided_until: float = 0
    """It is 0 unless the last attempt got no answer."""

    def __post_init__(self) -> None:
        url = urlsplit(self.origin)
        self.has_tls = url.scheme == "https"
        self.address = url.netloc.encode("idna").decode()
        self.host = url.hostname or ""
        self.port = url.port or (443 if self.has_tls else 80)

    def answered(self) -> None:
        self.avoided_until = 0

    def avoid(self) -> None:
        self.avoided_until = time.monotonic() + AVOID_FOR


class Cluster:
    def __init__(self, origins: list[str], timeout: float, attempt_timeout: float) -> None:
        self.members = [Member(origin) for origin in origins]
        self.headers: dict[str, str] = {}
        self.series = SeriesPool()
        self.timeout = timeout
        self.attempt_timeout = attempt_timeout
        self.types: dict[str, tuple[float, dict[str, Any]]] = {}  # the options of bucket types, and until when they count
        self._turn = random.randrange(len(origins))
        self._budget = BUDGET_MAX

    def pick(self, tried: set[Member]) -> Member:
        """Returns the members in turn. It prefers those that are not avoided, and then those that were not tried."""
        now = time.monotonic()
        usable = [member for member in self.members if member.avoided_until <= now] or self.members
        best = [member for member in usable if member not in tried] or usable
        self._turn += 1
        return best[self._turn % len(best)]

    def earn_retry(self) -> None:
        self._budget = min(self._budget + BUDGET_PER_SUCCESS, BUDGET_MAX)

    def spend_retry(self) -> bool:
        if self._budget < 1:
            return False
        self._budget -= 1
        return True


def origin_of(address: str, needs_tls: bool) -> str:
    """Completes an address to SCHEME://HOST:PORT."""
    has_scheme = "://" in address
    url = urlsplit(address if has_scheme else f"{'https' if needs_tls else 'http'}://{address}")
    if url.scheme not in ("http", "https") or not url.hostname or url.path.strip("/") or url.query or "@" in url.netloc:
        raise ValueError("an address must be HOST:PORT, http://HOST:PORT or https://HOST:PORT")
    if needs_tls and url.scheme == "http":
        raise ValueError(f"{address}: a login or a certificate needs https")
    port = "" if url.port or has_scheme else f":{DEFAULT_PORT}"
    return f"{url.scheme}://{url.netloc}{port}"
