"""The driver of Client."""

import inspect
import os
import socket
import ssl
import threading
from collections.abc import Callable, Generator, Mapping
from contextlib import suppress
from typing import Any, cast

from ._http import CHUNK_BYTES, Answer, Io, Pool, is_readable
from ._steps import Effect, Emit, Invoke, Items, Send, Sleep, Steps, T
from ._tls import TlsFiles


class Blocking:
    """Runs operations in the caller's thread."""

    def __init__(self, tls: TlsFiles, pool_size: int, background: Callable[[], Steps[None]]) -> None:
        """The background steps run in each process that uses the client."""
        self._tls = tls
        self._pool_size = pool_size
        self._background = background
        # Both by process.
        self._pools: dict[int, Pool] = {}
        self._stops: dict[int, Callable[[], object]] = {}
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

    def pool(self) -> Pool:
        if self._closed:
            raise RuntimeError("the client is closed")
        process = os.getpid()
        if process not in self._pools:
            pool = Pool(lambda _: _Connection(), self._tls, self._pool_size)
            if self._pools.setdefault(process, pool) is pool:
                with suppress(RuntimeError):  # no thread starts while the interpreter exits
                    self._stops[process] = self.spawn(self._background())
        return self._pools[process]

    def close(self) -> None:
        self._closed = True
        if stop := self._stops.get(os.getpid()):
            stop()
        for pool in list(self._pools.values()):
            pool.close()


class _Run:
    """One operation in progress, with its open stream."""

    def __init__(self, driver: Blocking, stop: threading.Event | None) -> None:
        self._driver = driver
        self._stop = stop
        self._stream: Answer | None = None
        self._silence_max = 0.0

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
            self.close_stream()
            self._silence_max = effect.silence_max
            response, self._stream = _complete(self._driver.pool().exchange(effect))
            return response
        if isinstance(effect, Sleep):
            return (self._stop or threading.Event()).wait(effect.seconds)
        if isinstance(effect, Invoke):
            result = effect.function(effect.argument)
            if inspect.iscoroutine(result):
                result.close()
                raise TypeError("a blocking Client can't await a function: use AsyncClient")
            return result
        assert self._stream
        return _complete(self._stream.receive(self._silence_max))

    def close_stream(self) -> None:
        if self._stream:
            self._stream.connection.close()
            self._stream = None


def _complete(io: Io[T]) -> T:
    result = None
    try:
        while True:
            result = io.send(result)
    except StopIteration as end:
        return cast(T, end.value)


class _Connection:
    """See _http.Connection."""

    _socket: socket.socket

    def open(self, host: str, port: int, tls: ssl.SSLContext | None, timeout: float) -> None:
        self._socket = socket.create_connection((host, port), timeout)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self._socket = tls.wrap_socket(self._socket, server_hostname=host)

    def peer(self) -> tuple[Any, Mapping[str, Any]]:
        certificate = self._socket.getpeercert() if isinstance(self._socket, ssl.SSLSocket) else None
        return self._socket.getpeername(), certificate or {}

    def write(self, data: bytes, timeout: float) -> None:
        self._set_timeout(timeout)
        rest = memoryview(data)
        while rest:  # sendall would time out on a slow link, although it makes progress
            rest = rest[self._socket.send(rest[:CHUNK_BYTES]):]

    def read(self, timeout: float) -> bytes:
        self._set_timeout(timeout)
        return self._socket.recv(CHUNK_BYTES)

    def is_quiet(self) -> bool:
        return not is_readable(self._socket.fileno())

    def close(self) -> None:
        if hasattr(self, "_socket"):
            self._socket.close()

    def _set_timeout(self, timeout: float) -> None:
        if timeout != self._socket.gettimeout():  # saves a system call
            self._socket.settimeout(timeout)
