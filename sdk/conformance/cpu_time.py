"""Compares the client's CPU time for a get with that of a bare request by the same HTTP library, in short turns."""

import asyncio
import inspect
import statistics
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

import httpx

import ringd

from .cluster import running_cluster

TURNS = 21
GETS = 50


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
    print(f"{name}: {ours:.0f} µs, httpx {httpx.__version__}: {theirs:.0f} µs, median ratio {ratio:.2f}", flush=True)


async def measure(address: str) -> None:
    url = f"http://{address}/v1/buckets/b/keys/k"
    with ringd.Client(address) as db, httpx.Client(trust_env=False) as http:
        bucket = db.bucket("b")
        bucket.put("k", {"text": "x" * 89})
        await compare("python", lambda: bucket.get("k"), lambda: http.get(url))
    async with ringd.AsyncClient(address) as async_db, httpx.AsyncClient(trust_env=False) as async_http:
        async_bucket = async_db.bucket("b")
        await compare("asyncio", lambda: async_bucket.get("k"), lambda: async_http.get(url))


if __name__ == "__main__":
    with running_cluster(3) as cluster:
        asyncio.run(measure(cluster.addresses[0]))
        subprocess.run(["node", Path(__file__).with_suffix(".mjs"), cluster.addresses[0]], check=True)
