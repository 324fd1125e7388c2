"""The driver of AsyncClient."""

import asyncio
import inspect
import ssl
import time
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Coroutine, Generator
from typing import Any, cast

import httpx

from ._steps import LIMITS, Effect, Emit, Invoke, Items, Response, Send, Sleep, Steps, T


class _Pool:
    """The connections to one member. Each transport has one, because httpx scans its whole pool for each request."""

    def __init__(self, size: int) -> None:
        self.loop = asyncio.get_running_loop()
        self.idle: list[httpx.AsyncHTTPTransport] = []
        self.slots = asyncio.Semaphore(size)


class Async:
    """Runs operations in the caller's task, and keeps the idle connections."""

    def __init__(self, tls: ssl.SSLContext, pool_size: int) -> None:
        self.tls = tls
        self.closed = False
        self._pool_size = pool_size
        self._pools: dict[str, _Pool] = {}

    async def run(self, steps: Steps[T]) -> T:
        return cast(T, await _Run(self).advance(steps))

    async def iterate(self, steps: Items[T]) -> AsyncGenerator[T, None]:
        run = _Run(self)
        try:
            while emitted := await run.advance(steps):
                yield emitted.item
        finally:
            await run.close_stream()

    def spawn(self, steps: Steps[None]) -> Callable[[], object]:
        """Runs steps in the background, and returns a function that stops them."""
        return asyncio.create_task(self.run(steps)).cancel

    def pool(self, origin: str) -> _Pool:
        if self.closed:
            raise RuntimeError("the client is closed")
        pool = self._pools.get(origin)
        if pool is None or pool.loop is not asyncio.get_running_loop():  # as after a fork, or in a second asyncio.run
            pool = _Pool(self._pool_size)
            self._pools[origin] = pool
        return pool

    async def close(self) -> None:
        self.closed = True
        for pool in self._pools.values():
            while pool.idle and pool.loop is asyncio.get_running_loop():
                await pool.idle.pop().aclose()


class _Run:
    """One operation in progress, with its open stream."""

    def __init__(self, driver: Async) -> None:
        self._driver = driver
        self._stream: httpx.Response | None = None
        self._chunks: AsyncIterator[bytes]

    async def advance(self, steps: Generator[Any, Any, Any]) -> Any:
        """Performs effects, and returns the next Emit or the operation's result."""
        try:
            effect = next(steps)
            while not isinstance(effect, Emit):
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
            try:
                return await _in_own_task(self._send_in_turn(effect), effect.delays_cancellation)
            except (httpx.TransportError, OSError) as error:
                raise effect.failure(error) from error
        if isinstance(effect, Sleep):
            return await asyncio.sleep(effect.seconds, None)
        if isinstance(effect, Invoke):
            result = effect.function(effect.argument)
            return await result if inspect.isawaitable(result) else result
        try:
            return await _in_own_task(self._receive())
        except (httpx.TransportError, OSError):
            return b""

    async def _receive(self) -> bytes:
        return await anext(self._chunks, b"")

    async def _send_in_turn(self, send: Send) -> Response:
        pool = self._driver.pool(send.origin)
        if send.skips_pool:
            return await self._send(send, pool)
        try:
            async with asyncio.timeout(min(send.timeout, send.deadline - time.monotonic())):
                await pool.slots.acquire()
        except TimeoutError:
            raise httpx.PoolTimeout("all connections are in use (pool_size)") from None
        try:
            return await self._send(send, pool)
        finally:
            pool.slots.release()

    async def _send(self, send: Send, pool: _Pool) -> Response:
        await self.close_stream()
        request = send.to_httpx(time.monotonic())
        transport = pool.idle.pop() if pool.idle else httpx.AsyncHTTPTransport(verify=self._driver.tls, limits=LIMITS)
        response = await transport.handle_async_request(request)
        if send.silence_max and response.status_code == 200:
            request.extensions["timeout"]["read"] = send.silence_max  # httpcore looks it up again for the body
            self._stream = response
            self._chunks = response.aiter_raw()
            return Response(200, response.headers, b"")
        chunks: list[bytes] = []
        try:
            async for chunk in response.aiter_raw():
                if chunks and time.monotonic() > send.deadline:
                    raise httpx.ReadTimeout("the answer arrives too slowly")
                chunks.append(chunk)
        finally:
            await response.aclose()
        if self._driver.closed:
            await transport.aclose()
        else:
            pool.idle.append(transport)
        return Response(response.status_code, response.headers, b"".join(chunks))

    async def close_stream(self) -> None:
        if self._stream:
            await self._stream.aclose()
            self._stream = None


async def _in_own_task(io: Coroutine[Any, Any, T], delays_cancellation: bool = False) -> T:
    """Keeps httpx's cancellations from the caller's task.

    anyio 3 cancels the current task for its timeouts and while it connects, and leaves the task marked as cancelled.
    An asyncio.timeout in that task would then raise CancelledError.
    """
    task = asyncio.create_task(io)
    try:
        await asyncio.wait([task])
    except asyncio.CancelledError:
        while not delays_cancellation and task.cancel():  # anyio may take a cancellation for its own, and go on
            await asyncio.wait([task], timeout=0.1)
        await asyncio.gather(task, return_exceptions=True)
        raise
    if task.cancelled():
        raise httpx.ReadError("the attempt was interrupted")
    return task.result()
