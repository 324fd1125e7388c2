"""The effects through which one copy of the logic serves both clients.

An operation is a generator that does no I/O. It yields effects, and a driver sends back the result of each, or throws
its error into the generator. _blocking.py and _asyncio.py have the two drivers.
"""

import json
from collections.abc import Callable, Generator, Mapping
from dataclasses import dataclass
from typing import Any, Generic, TypeAlias, TypeVar

from ._cluster import Member

T = TypeVar("T")


@dataclass(slots=True)
class Response:
    status: int
    headers: Mapping[str, str]
    body: bytes

    def json(self) -> Any:
        return json.loads(self.body)


@dataclass(slots=True)
class Send:
    """Makes one attempt. Its result is a Response, or the error NoAnswer."""

    member: Member
    method: str
    target: str
    headers: dict[str, str]
    body: bytes
    timeout: float
    deadline: float
    """When the whole call ends, by time.monotonic()."""
    silence_max: float = 0
    """If set, the body of a 200 is a stream. It is read with Receive, and may be silent for so many seconds."""
    skips_pool: bool = False
    """Whether it neither waits for one of the pool_size connections, nor makes other requests wait."""
    delays_cancellation: bool = False
    """Whether a cancelled task first waits for the end of the attempt."""


class Receive:
    """Returns the next bytes of the stream that was opened last, or none if it has ended, broken or gone silent."""


@dataclass
class Sleep:
    seconds: float


@dataclass
class Invoke:
    """Calls a function of the application. The asyncio driver awaits the result if that is awaitable."""

    function: Callable[[Any], object]
    argument: object


@dataclass
class Emit(Generic[T]):
    """Hands an item to the application's loop."""

    item: T


Effect: TypeAlias = Send | Receive | Sleep | Invoke
Steps: TypeAlias = Generator[Effect, Any, T]
Items: TypeAlias = Generator[Effect | Emit[T], Any, None]
