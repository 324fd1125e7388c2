"""What all calls of a client share. Threads change it without a lock: a lost update costs at most one more attempt."""

import math
import random
import time
from collections.abc import Callable, Container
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
    name: str = ""
    """It is set only for an address that the client has learned. The certificate then has to have it, and not the host."""
    cluster_id: str = ""
    """If it is set, each new connection has to show that it leads to this cluster."""
    must_name_cluster: bool = False
    """Whether the cluster has listed the address for a member of release 0.9 or later."""
    peer: str = ""
    """The IP address and port of the last connection."""
    is_foreign: bool = False
    """Whether the last connection has led to something other than the cluster."""
    vacated: str = ""
    """For a given address whose member has left: the address that this member has advertised."""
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

    def address_among(self, advertised: Container[str]) -> str:
        """Returns the advertised address that this one is or leads to, if there is one."""
        return next((address for address in (self.address, self.peer) if address in advertised), "")

    def may_be(self, cluster_id: str | None) -> bool:
        """Reports whether a connection on which that cluster was named is fit for requests. Members of 0.8 name none."""
        if cluster_id is None:
            return not self.name and not self.must_name_cluster and self.vacated not in (self.address, self.peer)
        return cluster_id == self.cluster_id

    def answered(self) -> None:
        self.avoided_until = 0

    def avoid(self) -> None:
        self.avoided_until = time.monotonic() + AVOID_FOR


class Cluster:
    def __init__(self, origins: list[str], timeout: float, attempt_timeout: float) -> None:
        self.id = ""  # until the client follows the cluster
        self.given = [Member(origin) for origin in origins]
        self.learned: dict[str, Member] = {}  # all that the cluster lists, by their advertised addresses
        self.is_login_refused = False  # by a look at the cluster, with no success of a call since
        self.members = self.given  # those that take turns
        self.headers: dict[str, str] = {}
        self.series = SeriesPool()
        self.shares_clock = False  # whether the last generated key had this machine's time
        self.timeout = timeout
        self.attempt_timeout = attempt_timeout
        self.types: dict[str, tuple[float, dict[str, Any]]] = {}  # the options of bucket types, and until when they count
        self.loses_answer: Callable[[], bool] | None = None  # only the clients of ringd.testing have it
        self._turn = random.randrange(len(origins))
        self._budget = BUDGET_MAX

    def pick(self, tried: set[Member]) -> Member:
        """Returns the members in turn. It prefers those that are not avoided, and then those that were not tried."""
        now = time.monotonic()
        usable = [member for member in self.members if member.avoided_until <= now]
        if len(usable) < len(self.members) and self._is_replaced():
            self._start_over()
        usable = usable or [member for member in self.given if member.avoided_until <= now] or self.members
        best = [member for member in usable if member not in tried] or usable
        self._turn += 1
        return best[self._turn % len(best)]

    def set_id(self, cluster_id: str) -> None:
        self.id = cluster_id
        for member in self.given:
            member.cluster_id = cluster_id

    def _is_replaced(self) -> bool:
        """Reports whether a new cluster has all addresses of the old one, as in tests. One with TLS must not get the login."""
        return all(m.is_foreign and not m.has_tls for m in self.members) and any(m in self.given for m in self.members)

    def _start_over(self) -> None:
        self.set_id("")
        self.learned = {}
        self.members = self.given
        self.types.clear()
        for member in self.given:
            member.is_foreign = False
            member.must_name_cluster = False
            member.vacated = ""

    def note_success(self) -> None:
        self.is_login_refused = False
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
