"""What each conformance case starts with."""

import signal
import unittest
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from .cluster import WITHIN, Cluster
from .network import Network

REFUSED = (TypeError, ValueError)

TYPES: dict[str, dict[str, Any]] = {
    "strict": {"strict": True},
    "lww": {"last_write_wins": True},
    "watched": {"feed": True, "indexes": ["age"]},
    "compound": {"indexes": ["age", "tenant,active,age"]},
    "strict-watched": {"strict": True, "feed": True},
    "expiring-counter": {"data": "counter", "ttl": 3600},
    **{data: {"data": data} for data in ["counter", "set", "map", "register", "flag", "hll"]},
}


def union(values: list[list[Any]]) -> list[Any]:
    return sorted({item for value in values for item in value})


def concurrently(times: int, work: Callable[[int], Any]) -> list[Any]:
    with ThreadPoolExecutor(times) as threads:
        return list(threads.map(work, range(times)))


class Case(unittest.TestCase):
    """Has a client whose requests pass a Network, and a bucket name of its own."""

    cluster: Cluster
    library: Any

    def setUp(self) -> None:
        signal.signal(signal.SIGALRM, lambda *_: self.fail("the case hangs"))
        signal.alarm(WITHIN)
        self.addCleanup(signal.alarm, 0)
        self.name = uuid.uuid4().hex
        self.network = Network(self.cluster.addresses)
        self.addCleanup(self.network.close)
        self.db = self.connect(self.network.addresses)

    def connect(self, addresses: list[str], **options: Any) -> Any:
        """By default, the client is so patient that a busy machine causes no retry."""
        db = self.library.Client(addresses, **{"timeout": WITHIN, "attempt_timeout": WITHIN, **options})
        self.addCleanup(db.close)
        return db

    def bucket(self, type: str = "default", **options: Any) -> Any:
        return self.db.bucket(self.name, type=type, **options)

    def holding(self, lock: Any, work: Callable[[Any], Any]) -> Any:
        """Calls work with the lock held, in the way that suits the library's language."""
        with lock:
            return work(lock)
