"""Runs an application through each library, with default options, while members are killed, paused and replaced.

The ledger has the outcome that each operation reported. Afterwards, the cluster has to show an acknowledged operation
once, a refused one never, and one with an unknown outcome at most once.
"""

import argparse
import itertools
import random
import signal
import sys
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from typing import Any
from unittest import mock

import ringd

from .balancers import running_balancer
from .case import TYPES, union
from .cluster import WITHIN, Cluster, running_cluster
from .libraries import LIBRARIES
from .network import Exchange, Network, forward, lose_answer, replace_answer

ALLOWED_EFFECTS = {"acknowledged": {1}, "refused": {0}, "unknown": {0, 1}}
WORKERS = 2  # for each workload of each library
SHARING = 10  # how many operations share a cart or a counter
UNKNOWN_MAX = 0.02  # of a library's outcomes
LOSS = 0.05  # of the answers, at the lossy proxy
PROXIES = ["none", "nginx", "lossy"]


class Workload:
    """Operations have numbers, and each leaves a trace of its own."""

    type = "strict"

    def __init__(self, library: Any, db: Any, name: str) -> None:
        self.library = library
        self.db = db
        self.name = f"{name} {type(self).__name__}"
        self.bucket = db.bucket(self.name, type=self.type, merge=union)
        self.outcomes: dict[int, str] = {}
        self._numbers = itertools.count()

    def perform(self, n: int) -> None:
        raise NotImplementedError

    def effects(self, n: int) -> int:
        """Reads how often the operation has taken effect."""
        raise NotImplementedError

    def work(self, stop: threading.Event, pause: float) -> None:
        while not stop.wait(random.uniform(0, 2 * pause)):
            n = next(self._numbers)
            try:
                self.perform(n)
                self.outcomes[n] = "acknowledged"
            except ringd.MaybeApplied:
                self.outcomes[n] = "unknown"
            except (ringd.ConditionFailed, ringd.Conflict, ringd.Unavailable):
                self.outcomes[n] = "refused"

    def violations(self) -> list[str]:
        found = [(n, outcome, self.effects(n)) for n, outcome in self.outcomes.items()]
        return [f"{n} was {told}, and shows {times} times" for n, told, times in found if times not in ALLOWED_EFFECTS[told]]


class Logins(Workload):
    type = "lww"

    def perform(self, n: int) -> None:
        self.bucket.put(str(n), "alice")

    def effects(self, n: int) -> int:
        return int(self.bucket.get(str(n)) == "alice")


class Logouts(Workload):
    type = "lww"

    def perform(self, n: int) -> None:
        try:
            self.bucket.put(str(n), "alice")
        except ringd.Unavailable as error:
            raise ringd.MaybeApplied("without a login, no logout can be seen") from error
        if self.type == "strict":
            assert self.bucket.expire(str(n), 86400), "the session is lost"
        self.bucket.delete(str(n))

    def effects(self, n: int) -> int:
        return int(self.bucket.get(str(n)) is None)


class StrictLogouts(Logouts):
    type = "strict"


class Carts(Workload):
    type = "default"

    def perform(self, n: int) -> None:
        self.bucket.update(str(n // SHARING), lambda cart: [*(cart or []), n])

    def effects(self, n: int) -> int:
        return list(self.bucket.get(str(n // SHARING)) or []).count(n)


class Counters(Workload):
    """Each operation adds 1 to a decimal digit of its own."""

    type = "counter"

    def perform(self, n: int) -> None:
        self.bucket.counter(str(n // SHARING)).increment(10 ** (n % SHARING))

    def effects(self, n: int) -> int:
        return int(self.bucket.counter(str(n // SHARING)).get() // 10 ** (n % SHARING) % 10)


class Patches(Workload):
    def perform(self, n: int) -> None:
        self.bucket.patch(str(n // SHARING), self.library.Patch().set_default("", {}).increment(f"/{n}"))

    def effects(self, n: int) -> int:
        return int((self.bucket.get(str(n // SHARING)) or {}).get(str(n), 0))


class Names(Workload):
    """Two operations claim each name."""

    def perform(self, n: int) -> None:
        self.bucket.put(str(n // 2), n, if_absent=True)

    def effects(self, n: int) -> int:
        return int(self.bucket.get(str(n // 2)) == n)


class Transfers(Workload):
    """Each account is the list of its bookings."""

    def accounts(self, n: int) -> list[str]:
        return [f"{n // SHARING}/{(n + side) % 3}" for side in (0, 1)]

    def perform(self, n: int) -> None:
        def transfer(tx: Any) -> None:
            for account in self.accounts(n):
                tx.put(self.bucket, account, [*(tx.get(self.bucket, account) or []), n])

        self.db.transaction(transfer)

    def effects(self, n: int) -> int:
        debits, credits = (list(bookings or []).count(n) for bookings in self.bucket.get_many(self.accounts(n)))
        assert debits == credits, f"transfer {n} is half applied"
        return debits


WORKLOADS = [Logins, Logouts, StrictLogouts, Carts, Counters, Patches, Names, Transfers]


def disturb(cluster: Cluster, seconds: float) -> None:
    """Pauses or kills one member at a time. A pause outlasts an attempt, so the member wakes up with stale requests."""
    end = time.monotonic() + seconds
    faults = itertools.cycle(["pause", "pause", "kill"])
    done: Counter[str] = Counter()
    while time.monotonic() < end:
        time.sleep(random.uniform(2, 5))
        member = random.choice(cluster.members)
        fault = next(faults)
        if fault == "pause":
            member.process.send_signal(signal.SIGSTOP)
            time.sleep(random.uniform(3, 7))
            member.process.send_signal(signal.SIGCONT)
        else:
            member.kill()
            time.sleep(random.uniform(0, 3))
            member.start()
        done[fault] += 1
    print("faults:", dict(done))


def replace_all_hosts(cluster: Cluster) -> None:
    for old in list(cluster.members):
        cluster.wait_until_healthy()
        cluster.replace(old, cluster.add_member())
    print("all hosts are replaced")


def lose_some_answers(exchange: Exchange) -> None:
    losses = [lose_answer, *map(replace_answer, (502, 503, 504))]
    fate = random.choice(losses) if random.random() < LOSS else forward
    fate(exchange)


def addresses_behind(proxy: str, cluster: Cluster, stack: ExitStack) -> list[str]:
    if proxy == "nginx":
        return [stack.enter_context(running_balancer("nginx", cluster.addresses[:3]))]
    if proxy == "lossy":
        network = stack.enter_context(closing(Network(cluster.addresses)))
        network.plan_from("", itertools.repeat(lose_some_answers))
        return network.addresses
    return cluster.addresses


def run(proxy: str, seconds: float, pause: float, naive: bool) -> set[str]:
    """Returns the libraries that have violated the ledger, or left too many outcomes unknown."""
    with ExitStack() as stack:
        cluster = stack.enter_context(running_cluster(5))
        with ringd.Client(cluster.addresses, timeout=WITHIN) as admin:
            for name in "strict", "lww", "counter":
                admin.declare_type(name, **TYPES[name])
        libraries = {name: stack.enter_context(start()) for name, start in LIBRARIES.items()}
        if naive:
            stack.enter_context(mock.patch("ringd._attempts.Attempts.next_headers", lambda _: {}))
            libraries["typescript"].retry_naively()
        addresses = addresses_behind(proxy, cluster, stack)
        workloads: list[Workload] = []
        for name, library in libraries.items():
            db = stack.enter_context(closing(library.Client(addresses)))
            workloads += [workload(library, db, name) for workload in WORKLOADS]

        stop = threading.Event()
        threads = stack.enter_context(ThreadPoolExecutor(WORKERS * len(workloads)))
        working = [threads.submit(workload.work, stop, pause) for workload in WORKERS * workloads]
        try:
            disturb(cluster, seconds)
            if proxy == "none":  # a proxy would need the new addresses
                replace_all_hosts(cluster)
        finally:
            stop.set()
        for worker in working:
            worker.result()
        cluster.wait_until_healthy()

        wrong = set()
        totals = {name: Counter[str]() for name in libraries}
        for workload, violations in zip(workloads, threads.map(Workload.violations, workloads)):
            counts = Counter(workload.outcomes.values())
            print(f"{workload.name:25} {dict(counts)}, {len(violations)} wrong", *violations[:2], sep="; ")
            assert 3 * counts["acknowledged"] > counts.total(), "too few operations have succeeded to prove anything"
            name = workload.name.split()[0]
            totals[name] += counts
            if violations:
                wrong.add(name)
        for name, counts in totals.items():
            print(f"{name}, proxy {proxy}: {counts['unknown']} of {counts.total()} outcomes are unknown")
            if counts["unknown"] > UNKNOWN_MAX * counts.total():
                wrong.add(name)
    return wrong


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=75, help="how long the faults last, for each proxy")
    parser.add_argument("--proxies", nargs="+", choices=PROXIES, default=PROXIES)
    parser.add_argument("--pause", type=float, default=1, help="the mean time between two operations of a worker")
    parser.add_argument("--naive", action="store_true", help="retry without request ids and idempotency keys, which must fail")
    flags = parser.parse_args()
    failed = {name for proxy in flags.proxies for name in run(proxy, flags.seconds, flags.pause, flags.naive)}
    print(f"WRONG: {', '.join(sorted(failed))}" if failed else "RIGHT: nothing is lost, doubled or undone")
    sys.exit(bool(failed))
