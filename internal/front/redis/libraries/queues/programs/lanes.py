"""What the producers and workers in Python have in common: see ../doc.go."""

import os
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor


def print_job(name: str) -> None:
    os.write(1, f"{name}\n".encode())


def produce(enqueue: Callable[[str], object], failure: type[Exception] | tuple[type[Exception], ...]) -> None:
    jobs, lanes = map(int, sys.argv[4:])

    def run(lane: int) -> None:
        for n in range(lane, jobs, lanes):
            while True:
                try:
                    enqueue(f"job-{n}")
                    break
                except failure as error:
                    print(error, file=sys.stderr)
                    time.sleep(0.1)
            print_job(f"job-{n}")

    with ThreadPoolExecutor(lanes) as threads:
        list(threads.map(run, range(lanes)))
