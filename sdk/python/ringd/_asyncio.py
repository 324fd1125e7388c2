"""The driver of AsyncClient."""

import asyncio
import inspect
import ssl
from collections import defaultdict
from collections.abc import AsyncGenerator, Callable, Coroutine, Generator, Mapping
from typing import Any, cast

from ._http import CHUNK_BYTES, Answer, Io, Pool, is_readable, no_answer, wait_max
from ._steps import Effect, Emit, Invoke, Items, Response, Send, Sleep, Steps, T
from ._tls import TlsFiles

UNREAD_BYTES_MAX = 1 << 18  # of a stream whose loop is busy
NEXT_ADDRESS_AFTER = 0.25  # seconds after which a connection also tries the host's next IP address


class _LoopPool(Pool):
    """The connections of one event loop, the limit on those in use, and the background work."""

    def __init__(self, tls: TlsFiles, size: int, background: "_Background") -> None:
        super().__init__(lambda has_tls: _Connection() if has_tls else _BufferedConnection(), tls, size)
        self.background = background
        self.slots: defaultdict[str, asyncio.Semaphore] = defaultdict(lambda: asyncio.Semaphore(size))  # by origin


class Async:
    """Runs operations in the caller's task."""

    def __init__(self, tls: TlsFiles, pool_size: int, background: Callable[[], Steps[None]]) -> None:
        """The background steps run in each event loop that uses the client."""
        self._tls = tls
        self._pool_size = pool_size
        self._background = background
        self._pools: dict[asyncio.AbstractEventLoop, _LoopPool] = {}
        self._closed = False

    async def run(self, steps: Steps[T]) -> T:
        return cast(T, await _Run(self).advance(steps))

    async def iterate(self, steps: Items[T]) -> AsyncGenerator[T, None]:
        run = _Run(self)
        try:
            while emitted := await run.advance(steps):
                yield emitted.item
        finally:
            run.close_stream()

    def spawn(self, steps: Steps[None]) -> Callable[[], object]:
        """Runs steps in the background, and returns a function that stops them."""
        return asyncio.create_task(self.run(steps)).cancel

    def pool(self) -> _LoopPool:
        if self._closed:
            raise RuntimeError("the client is closed")
        loop = asyncio.get_running_loop()
        pool = self._pools.get(loop)
        if not pool:  # also after a fork, or in a second asyncio.run
            pool = _LoopPool(self._tls, self._pool_size, _Background(self, self._background()))
            self._pools = {other: kept for other, kept in self._pools.items() if not other.is_closed()} | {loop: pool}
        return pool

    async def close(self) -> None:
        self._closed = True
        if pool := self._pools.get(asyncio.get_running_loop()):
            pool.close()
            await pool.background.stop()  # the loop also closes the sockets meanwhile


class _Background:
    """Runs steps that mostly sleep. They are a task only between sleeps, because a loop that ends with a task complains."""

    def __init__(self, driver: Async, steps: Steps[None]) -> None:
        self._driver = driver
        self._steps = steps
        self._pending: asyncio.Task[None] | asyncio.TimerHandle
        self._resume()

    async def stop(self) -> None:
        self._pending.cancel()
        await (asyncio.wait([self._pending]) if isinstance(self._pending, asyncio.Task) else asyncio.sleep(0))

    def _resume(self) -> None:
        self._pending = asyncio.create_task(self._run_until_sleep())

    async def _run_until_sleep(self) -> None:
        if sleep := await _Run(self._driver).advance(self._steps, until=Sleep):
            self._pending = asyncio.get_running_loop().call_later(sleep.seconds, self._resume)


class _Run:
    """One operation in progress, with its open stream."""

    def __init__(self, driver: Async) -> None:
        self._driver = driver
        self._stream: Answer | None = None
        self._silence_max = 0.0

    async def advance(self, steps: Generator[Any, Any, Any], until: type = Emit) -> Any:
        """Performs effects, and returns the next one of the given type, or the operation's result."""
        try:
            effect = next(steps)
            while not isinstance(effect, until):
                try:
                    result = await self._perform(effect)
                except (Exception, asyncio.CancelledError) as error:
                    effect = steps.throw(error)
                else:
                    effect = steps.send(result)
            return effect
        except StopIteration as end:
            return end.value

    async def _perform(self, effect: Effect) -> object:
        if isinstance(effect, Send):
            return await (_uninterrupted(self._send(effect)) if effect.delays_cancellation else self._send(effect))
        if isinstance(effect, Sleep):
            return await asyncio.sleep(effect.seconds, None)
        if isinstance(effect, Invoke):
            result = effect.function(effect.argument)
            return await result if inspect.isawaitable(result) else result
        assert self._stream
        return await _complete(self._stream.receive(self._silence_max))

    async def _send(self, send: Send) -> Response:
        self.close_stream()
        self._silence_max = send.silence_max
        pool = self._driver.pool()
        slots = None if send.skips_pool else pool.slots[send.member.origin]
        if slots:
            await _acquire(slots, send)
        try:
            response, self._stream = await _complete(pool.exchange(send))
        finally:
            if slots:
                slots.release()
        return response

    def close_stream(self) -> None:
        if self._stream:
            self._stream.connection.close()
            self._stream = None


async def _acquire(slots: asyncio.Semaphore, send: Send) -> None:
    if not slots.locked():  # saves a timer
        await slots.acquire()
        return
    try:
        async with asyncio.timeout(wait_max(send)):
            await slots.acquire()
    except TimeoutError:
        raise no_answer(send.member, TimeoutError("all connections are in use (pool_size)"), was_sent=False) from None


async def _uninterrupted(work: Coroutine[Any, Any, T]) -> T:
    """Lets the work end before a cancellation takes effect."""
    task = asyncio.create_task(work)
    try:
        return await asyncio.shield(task)
    except asyncio.CancelledError:
        await asyncio.gather(task, return_exceptions=True)
        raise


async def _complete(io: Io[T]) -> T:
    try:
        step = next(io)
        while True:
            try:
                result = await step
            except (Exception, asyncio.CancelledError) as error:
                step = io.throw(error)
            else:
                step = io.send(result)
    except StopIteration as end:
        return cast(T, end.value)


class _Connection(asyncio.Protocol):
    """See _http.Connection. asyncio's streams would not do: one that is freed after a fork stops the parent's reads."""

    _transport: asyncio.Transport

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._unread = b""
        self._is_congested = False
        self._has_ended = False
        self._failure: Exception | None = None
        self._waiter: asyncio.Future[bool] | None = None

    async def open(self, host: str, port: int, tls: ssl.SSLContext | None, timeout: float) -> None:
        is_standard = isinstance(self._loop, asyncio.BaseEventLoop)  # uvloop lacks the option
        options: dict[str, Any] = {"happy_eyeballs_delay": NEXT_ADDRESS_AFTER} if is_standard else {}
        async with asyncio.timeout(timeout):
            self._transport, _ = await self._loop.create_connection(lambda: self, host, port, ssl=tls, **options)

    def peer(self) -> tuple[Any, Mapping[str, Any]]:
        if self._transport.is_closing() or not (address := self._transport.get_extra_info("peername")):
            raise ConnectionError("the connection has ended at once")
        return address, self._transport.get_extra_info("peercert") or {}

    async def write(self, data: bytes, timeout: float) -> None:
        if self._transport.is_closing():
            raise ConnectionError("the connection has ended")
        self._transport.write(data)
        while self._is_congested and not (self._unread or self._has_ended):
            await self._await_event(timeout)

    async def read(self, timeout: float) -> bytes:
        while not (self._unread or self._has_ended):
            await self._await_event(timeout)
        if self._failure and not self._unread:
            raise self._failure
        if len(self._unread) > UNREAD_BYTES_MAX and not self._has_ended:
            self._transport.resume_reading()
        data = self._unread
        self._unread = b""
        return data

    def is_quiet(self) -> bool:
        if self._unread or self._is_congested or self._has_ended or self._transport.is_closing():
            return False
        return not is_readable(self._transport.get_extra_info("socket").fileno())  # the loop may have been blocked

    def close(self) -> None:
        if hasattr(self, "_transport") and not self._has_ended and not self._loop.is_closed():
            self._transport.abort()

    def data_received(self, data: bytes | memoryview) -> None:
        self._unread += data
        if len(self._unread) > UNREAD_BYTES_MAX:
            self._transport.pause_reading()
        self._wake(True)

    def connection_lost(self, failure: Exception | None) -> None:
        self._has_ended = True
        self._failure = failure
        self._wake(True)

    def pause_writing(self) -> None:
        self._is_congested = True

    def resume_writing(self) -> None:
        self._is_congested = False
        self._wake(True)

    async def _await_event(self, timeout: float) -> None:
        self._waiter = self._loop.create_future()
        timer = self._loop.call_later(timeout, self._wake, False)
        try:
            if not await self._waiter:
                raise TimeoutError("timed out")
        finally:
            timer.cancel()

    def _wake(self, is_event: bool) -> None:
        if self._waiter and not self._waiter.done():
            self._waiter.set_result(is_event)


class _BufferedConnection(_Connection, asyncio.BufferedProtocol):
    """Keeps asyncio from mapping new memory for each read. It does not suit TLS, which fills the buffer only once
    after the peer has closed."""

    def __init__(self) -> None:
        super().__init__()
        self._buffer = memoryview(bytearray(CHUNK_BYTES))

    def get_buffer(self, sizehint: int) -> memoryview:
        return self._buffer

    def buffer_updated(self, nbytes: int) -> None:
        self.data_received(self._buffer[:nbytes])
