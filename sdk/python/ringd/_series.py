"""The idempotency keys with which a write needs no receipt. sdk/DESIGN.md has the reasons."""

import os
import time
from collections import defaultdict

PREFIX = "ringd-series-"
STRIPES = 1024  # a key is written only by the series of its stripe, so it has to remember few of them
CLOCK_GAP_MAX = 0.05  # seconds by which the clocks may differ for an InsertSeries. Members allow twice that


class Series:
    """A run of writes, each of which begins after the one before has a known outcome."""

    def __init__(self, idle: list["Series"]) -> None:
        self._idle = idle
        self._name = os.urandom(5).hex()
        self._time_ms = 0

    def next_key(self) -> str:
        self._time_ms = max(time.time_ns() // 1_000_000, self._time_ms + 1)
        return f"{PREFIX}{self._time_ms:012x}{self._name}"

    def release(self) -> None:
        """Lets another write continue the series. The stored key then forgets the outcome of this one."""
        self._idle.append(self)


class SeriesPool:
    def __init__(self) -> None:
        self._idle: defaultdict[tuple[int, int], list[Series]] = defaultdict(list)  # by process and stripe

    def take(self, path: str) -> Series:
        """Returns a series that no other write is using."""
        idle = self._idle[os.getpid(), hash(path) % STRIPES]
        try:
            return idle.pop()
        except IndexError:
            return Series(idle)


class InsertSeries:
    """The series of a single insert. The generated key has its time, and a hash of its random digits."""

    def next_key(self) -> str:
        time_ms, rest_ns = divmod(time.time_ns(), 1_000_000)
        return f"{PREFIX}{time_ms:012x}{rest_ns >> 4:04x}{os.urandom(8).hex()}"


def has_our_time(generated_key: str, began: float) -> bool:
    """Reports whether this machine's clock agrees with the key of an insert that has just ended."""
    generated = int(generated_key[-32:-20], 16) / 1000
    return began - CLOCK_GAP_MAX <= generated <= time.time() + CLOCK_GAP_MAX
