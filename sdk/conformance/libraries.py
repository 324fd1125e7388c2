"""Makes each library look like the blocking Python client, so that one test serves all of them."""

import asyncio
import inspect
import threading
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from types import SimpleNamespace
from typing import Any

import ringd
from ringd._methods import Driven

from .typescript import typescript


class Awaited:
    """Wraps a part of the asyncio client, and awaits its results in an event loop that runs in another thread."""

    def __init__(self, loop: asyncio.AbstractEventLoop, target: Any) -> None:
        self._loop = loop
        self._target = target

    def __getattr__(self, name: str) -> Any:
        return self._wrap(getattr(self._target, name))

    def __call__(self, *args: Any, **options: Any) -> Any:
        if "on_position" in options:
            options["on_position"] = self._unwrap(options["on_position"])
        return self._wrap(self._target(*map(self._unwrap, args), **options))

    def __enter__(self) -> Any:
        return self._wrap(self._target.__aenter__())

    def __exit__(self, *failure: object) -> None:
        self._wrap(self._target.__aexit__(*failure))

    def _wrap(self, value: Any) -> Any:
        if inspect.iscoroutine(value):
            return asyncio.run_coroutine_threadsafe(value, self._loop).result()
        if inspect.isasyncgen(value):
            return self._iterate(value)
        if inspect.ismethod(value) or isinstance(value, (Driven, ringd.AsyncTransaction)):
            return Awaited(self._loop, value)
        return value

    def _unwrap(self, value: Any) -> Any:
        if inspect.isfunction(value):
            return lambda argument: asyncio.to_thread(value, self._wrap(argument))
        return value._target if isinstance(value, Awaited) else value

    def _iterate(self, items: Any) -> Iterator[Any]:
        async def step() -> Any:
            return await anext(items, None)

        return iter(lambda: self._wrap(step()), None)


@contextmanager
def python_asyncio() -> Iterator[Any]:
    loop = asyncio.new_event_loop()
    thread = threading.Thread(target=loop.run_forever, daemon=True)
    thread.start()
    try:
        yield SimpleNamespace(**vars(ringd) | {"Client": Awaited(loop, ringd.AsyncClient)})
    finally:
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.run_until_complete(loop.shutdown_asyncgens())
        loop.close()


LIBRARIES: dict[str, Callable[[], AbstractContextManager[Any]]] = {
    "python": lambda: nullcontext(ringd),
    "asyncio": python_asyncio,
    "typescript": typescript,
}
