"""Compares the client's CPU time for a get with that of a bare request by the standard library, in short turns.

It does the same for the members' CPU time for a put of a strict key.
"""

import asyncio
import inspect
import os
import statistics
import subprocess
import time
from collections.abc import Callable
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

import ringd

from .cluster import Cluster, running_cluster

TURNS = 21
GETS = 50
PUTS = 50


async def microseconds(get: Callable[[], object]) -> float:
    began = time.process_time()
    for _ in range(GETS):
        if inspect.isawaitable(result := get()):
            await result
    return (time.process_time() - began) / GETS * 1e6


async def compare(name: str, library: Callable[[], object], bare: Callable[[], object]) -> None:
    turns = [(await microseconds(library), await microseconds(bare)) for _ in range(TURNS)]
    ours, theirs = (statistics.median(times) for times in zip(*turns))
    ratio = statistics.median(a / b for a, b in turns)
    print(f"{name}: {ours:.0f} µs, http.client: {theirs:.0f} µs, median ratio {ratio:.2f}", flush=True)


async def measure(address: str) -> None:
    def get_bare() -> None:
        http.request("GET", "/v1/buckets/b/keys/k")
        http.getresponse().read()

    with ringd.Client(address) as db, closing(HTTPConnection(address)) as http:
        bucket = db.bucket("b")
        bucket.put("k", {"text": "x" * 89})
        await compare("python", lambda: bucket.get("k"), get_bare)
        async with ringd.AsyncClient(address) as async_db:
            async_bucket = async_db.bucket("b")
            await compare("asyncio", lambda: async_bucket.get("k"), get_bare)


def members_seconds(cluster: Cluster) -> float:
    stats = [Path(f"/proc/{member.process.pid}/stat").read_text().split() for member in cluster.members]
    return sum(int(user) + int(system) for user, system in (stat[13:15] for stat in stats)) / os.sysconf("SC_CLK_TCK")


def compare_strict_puts(cluster: Cluster) -> None:
    def put_bare(key: str) -> None:
        http.request("PUT", f"/v1/types/strict/buckets/bare/keys/{key}", b"1", {"Content-Type": "application/json"})
        with http.getresponse() as response:
            assert response.status == 204

    with ringd.Client(cluster.addresses[0]) as db, closing(HTTPConnection(cluster.addresses[0])) as http:
        db.declare_type("strict", strict=True)
        puts: dict[str, Callable[[str], object]] = {
            "bare": put_bare,
            "library": lambda key: db.bucket("library", type="strict").put(key, 1),
            "idempotency_key": lambda key: db.bucket("keyed", type="strict").put(key, 1, idempotency_key=os.urandom(8).hex()),
        }
        spent = dict.fromkeys(puts, 0.0)
        for name, put in TURNS * list(puts.items()):
            began = members_seconds(cluster)
            for i in range(PUTS):
                put(str(i))
            spent[name] += members_seconds(cluster) - began
    for name, seconds in spent.items():
        print(f"strict put, {name}: {seconds / TURNS / PUTS * 1e6:.0f} µs at the members, ratio {seconds / spent['bare']:.2f}")


if __name__ == "__main__":
    with running_cluster(3) as cluster:
        asyncio.run(measure(cluster.addresses[0]))
        subprocess.run(["node", Path(__file__).with_suffix(".mjs"), cluster.addresses[0]], check=True)
        compare_strict_puts(cluster)
