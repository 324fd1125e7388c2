"""The driver of Client."""

import inspect
import os
import socket
import ssl
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Generator, Iterator
from contextlib import suppress
from typing import Any, cast

import httpx

from ._steps import LIMITS, Effect, Emit, Invoke, Items, Response, Send, Sleep, Steps, T


class Blocking:
    """Runs operations in the caller's thread, and keeps the idle connections.

    Each transport has one connection, and one thread at a time. Threads share only lists, whose append and pop are
    atomic. So there is no lock that a fork could leave locked.
    """

    def __init__(self, tls: ssl.SSLContext, pool_size: int) -> None:
        self._tls = tls
        self._pool_size = pool_size
        self._idle: defaultdict[tuple[int, str], list[httpx.HTTPTransport]] = defaultdict(list)  # by process and origin
        self._closed = False

    def run(self, steps: Steps[T], stop: threading.Event | None = None) -> T:
        return cast(T, _Run(self, stop).advance(steps))

    def iterate(self, steps: Items[T]) -> Generator[T, None, None]:
        run = _Run(self, None)
        try:
            while emitted := run.advance(steps):
                yield emitted.item
        finally:
            run.close_stream()

    def spawn(self, steps: Steps[None]) -> Callable[[], object]:
        """Runs steps in the background, and returns a function that stops them before their next effect."""
        stop = threading.Event()
        threading.Thread(target=self.run, args=(steps, stop), name="ringd", daemon=True).start()
        return stop.set

    def take(self, origin: str) -> httpx.HTTPTransport:
        if self._closed:
            raise RuntimeError("the client is closed")
        try:
            return self._idle[os.getpid(), origin].pop()
        except IndexError:
            return httpx.HTTPTransport(verify=self._tls, limits=LIMITS)

    def give_back(self, origin: str, transport: httpx.HTTPTransport) -> None:
        idle = self._idle[os.getpid(), origin]
        if self._closed or len(idle) >= self._pool_size:
            transport.close()
        else:
            idle.append(transport)

    def close(self) -> None:
        self._closed = True
        for idle in list(self._idle.values()):
            with suppress(IndexError):
                while True:
                    idle.pop().close()


class _Run:
    """One operation in progress, with its open stream."""

    def __init__(self, driver: Blocking, stop: threading.Event | None) -> None:
        self._driver = driver
        self._stop = stop
        self._stream: httpx.Response | None = None
        self._chunks: Iterator[bytes]

    def advance(self, steps: Generator[Any, Any, Any]) -> Any:
        """Performs effects, and returns the next Emit or the operation's result."""
        try:
            effect = next(steps)
            while not isinstance(effect, Emit):
                if self._stop and self._stop.is_set():
                    return None
                try:
                    result = self._perform(effect)
                except (Exception, KeyboardInterrupt) as error:
                    effect = steps.throw(error)
                else:
                    effect = steps.send(result)
            return effect
        except StopIteration as end:
            return end.value

    def _perform(self, effect: Effect) -> object:
        if isinstance(effect, Send):
            try:
                return self._send(effect)
            except (httpx.TransportError, OSError) as error:
                raise effect.failure(error) from error
        if isinstance(effect, Sleep):
            return (self._stop or threading.Event()).wait(effect.seconds)
        if isinstance(effect, Invoke):
            result = effect.function(effect.argument)
            if inspect.iscoroutine(result):
                result.close()
                raise TypeError("a blocking Client can't await a function: use AsyncClient")
            return result
        try:
            return next(self._chunks, b"")
        except (httpx.TransportError, OSError):
            return b""

    def _send(self, send: Send) -> Response:
        self.close_stream()
        request = send.to_httpx(time.monotonic())
        transport = self._driver.take(send.origin)
        response = transport.handle_request(request)
        _disable_nagle(response)
        if send.silence_max and response.status_code == 200:
            request.extensions["timeout"]["read"] = send.silence_max  # httpcore looks it up again for the body
            self._stream = response
            self._chunks = response.iter_raw()
            return Response(200, response.headers, b"")
        chunks: list[bytes] = []
        try:
            for chunk in response.iter_raw():
                if chunks and time.monotonic() > send.deadline:
                    raise httpx.ReadTimeout("the answer arrives too slowly")
                chunks.append(chunk)
        finally:
            response.close()
        self._driver.give_back(send.origin, transport)
        return Response(response.status_code, response.headers, b"".join(chunks))

    def close_stream(self) -> None:
        if self._stream:
            self._stream.close()
            self._stream = None


def _disable_nagle(response: httpx.Response) -> None:
    """httpcore 0.16 leaves Nagle's algorithm on, so the body of each later request would wait 40 ms for an ACK."""
    with suppress(OSError):
        response.extensions["network_stream"].get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
