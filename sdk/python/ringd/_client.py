"""The two clients."""

import math
import weakref
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from typing import Any, Self, cast, overload

from ._arguments import OMITTED, checked
from ._asyncio import Async
from ._attempts import Attempts, Retry
from ._blocking import Blocking
from ._bucket import AsyncBucket, BaseBucket, Bucket
from ._bucket_types import TypeCondition, TypeOption, declare_type, update_type, wait_for_index
from ._call import Call, Request
from ._cluster import Cluster, origin_of
from ._discovery import watch
from ._encoding import JSON, Codec, Key, V, duration, escape, to_base64, to_bytes
from ._json import to_json
from ._methods import D, Driven, awaited, iteration, operation
from ._scope import Quorums, Scope
from ._steps import Items, Steps, T
from ._streams import TopicEvent, follow_topic, list_buckets
from ._tls import File, TlsFiles
from ._transaction import AsyncTransaction, Transaction, transact


class BaseClient(Driven[D]):
    _driver_class: Callable[[TlsFiles, int, Callable[[], Steps[None]]], D]
    _bucket_class: Callable[[D, Scope[Any]], BaseBucket[D, Any]]

    @checked
    def __init__(
        self, addresses: str | Sequence[str] = "127.0.0.1:7602", *, user: str | None = None, password: str | None = None,
        ca_file: File | None = None, cert_file: File | None = None, key_file: File | None = None,
        timeout: float = 15, attempt_timeout: float = 2, pool_size: int = 32,
    ) -> None:
        """Creates a client, which connects when it is first used.

        addresses: the HTTP ports of some members, as a list or with commas. The client learns the others.
        ca_file: the CA that has signed the members' certificates, in place of the system's CAs. It implies TLS, as a login does.
        cert_file, key_file: a client certificate, in place of user and password. Each new connection reads changed files.
        timeout: the seconds that a call may take, with all its retries.
        attempt_timeout: the seconds after which a call turns from a silent member to the next.
        pool_size: how many connections to each member stay open. AsyncClient also makes further requests wait.
        """
        if isinstance(addresses, str):
            addresses = addresses.split(",")
        origins = [origin_of(address.strip(), bool(user or ca_file or cert_file)) for address in addresses]
        if not origins:
            raise ValueError("give the address of at least one member")
        if (user is None) != (password is None):
            raise ValueError("give both user and password, or neither")
        if key_file and not cert_file:
            raise ValueError("key_file needs cert_file")
        self._cluster = Cluster(origins, timeout, attempt_timeout)
        tls = TlsFiles(ca_file, cert_file, key_file)
        self._driver = self._driver_class(tls, pool_size, partial(watch, weakref.ref(self._cluster)))
        self._user = user
        if user and password is not None:
            self.set_password(password)

    @checked
    def set_password(self, password: str) -> None:
        """Logs in with another password from the next attempt on. Buckets, locks and loops keep working."""
        if not self._user:
            raise ValueError("the client has no user")
        self._cluster.headers = {"Authorization": "Basic " + to_base64(f"{self._user}:{password}")}

    @overload
    def bucket(
        self: "BaseClient[Blocking]", name: Key, *, type: str = ..., merge: Callable[[list[Any]], Any] | None = ...,
        quorums: Quorums | None = ..., timeout: float | None = ...,
    ) -> Bucket[Any]: ...

    @overload
    def bucket(
        self: "BaseClient[Blocking]", name: Key, *, type: str = ..., codec: Codec[V], merge: Callable[[list[V]], V] | None = ...,
        quorums: Quorums | None = ..., timeout: float | None = ...,
    ) -> Bucket[V]: ...

    @overload
    def bucket(
        self: "BaseClient[Async]", name: Key, *, type: str = ..., merge: Callable[[list[Any]], Any] | None = ...,
        quorums: Quorums | None = ..., timeout: float | None = ...,
    ) -> AsyncBucket[Any]: ...

    @overload
    def bucket(
        self: "BaseClient[Async]", name: Key, *, type: str = ..., codec: Codec[V], merge: Callable[[list[V]], V] | None = ...,
        quorums: Quorums | None = ..., timeout: float | None = ...,
    ) -> AsyncBucket[V]: ...

    @checked
    def bucket(
        self, name: Key, *, type: str = "default", codec: Codec[Any] = JSON, merge: Callable[[list[Any]], Any] | None = None,
        quorums: Quorums | None = None, timeout: float | None = None,
    ) -> BaseBucket[Any, Any]:
        """Returns a bucket, without a request. merge makes one value of the siblings that concurrent writes leave."""
        return self._bucket_class(self._driver, Scope(self._cluster, type, name, codec, merge, quorums or Quorums(), timeout))

    @iteration
    def buckets(self, *, type: str = "default") -> Items[str]:
        """Iterates over the names of a bucket type's buckets that have keys, in no order."""
        yield from list_buckets(Call(self._cluster), type)

    @operation
    def ping(self, *, timeout: float | None = None) -> Steps[None]:
        """Raises unless a member serves, and accepts the login."""
        yield from Call(self._cluster, timeout).read(Request("GET", "/v1/types/default"))

    @operation
    def declare_type(self, /, name: str, *, ttl: float | None = None, **options: TypeOption) -> Steps[None]:
        """Creates a bucket type unless it exists, and adds the indexes that it lacks. Raises Conflict if other options differ.

        The options are those of docs/http-types.md, such as strict=True, ordered=True, data="set" or indexes=["city"].
        """
        return declare_type(Call(self._cluster), name, {**options, "ttl": ttl})

    @operation
    def update_type(self, /, name: str, *, only_if: Mapping[str, TypeCondition] = OMITTED, **options: TypeOption) -> Steps[None]:
        """Changes these options of a bucket type. With only_if, it does so atomically, and only if the type has those options.

        The ttl in only_if may be a list, of which the type needs any one.
        """
        return update_type(Call(self._cluster), name, options, only_if or {})

    @operation
    def wait_for_index(self, type: str, index: str, *, timeout: float | None = None) -> Steps[None]:
        """Returns once the index serves queries. Without a timeout, it waits for as long as members answer."""
        return wait_for_index(self._cluster, type, index, timeout or math.inf)

    @operation
    def call(
        self, service: str, method: str, key: Key, argument: object = None, *, exactly_once: bool = True,
        idempotency_key: str | None = None, timeout: float | None = None,
    ) -> Steps[Any]:
        """Calls a method of a service's entity, and returns its result. The method's errors raise ServiceError.

        A service that merges its states needs exactly_once=False. The call is then not retried after an unknown outcome.
        """
        call = Call(self._cluster, timeout)
        path = f"/v1/services/{escape(service)}/{escape(method)}/keys/{escape(key)}"
        attempts = Attempts(Retry.KEYED if exactly_once else Retry.NEVER, idempotency_key)
        query = {"timeout": duration(call.timeout), "delivery": None if attempts.retry is Retry.KEYED else "at-most-once"}
        response = yield from call.send(Request("POST", path, query, to_json(argument), slow_by=call.timeout / 4), attempts)
        return response.json() if response.body else None

    @operation
    def publish(self, topic: Key, message: str | bytes) -> Steps[int]:
        """Sends a message at most once, and returns the number of its receivers."""
        request = Request("POST", f"/v1/topics/{escape(topic)}", body=to_bytes(message))
        response = yield from Call(self._cluster).send(request, Attempts(Retry.NEVER))
        return int(response.json()["receivers"])

    @iteration
    def subscribe(self, pattern: Key, *, queue: str | None = None) -> Items[TopicEvent]:
        """Iterates over the events of a topic, or of a pattern with *. Subscribers of one queue share the messages."""
        yield from follow_topic(Call(self._cluster), pattern, queue)


class Client(BaseClient[Blocking]):
    """A blocking client. Threads may share it, and it keeps working on both sides of a fork."""

    _driver_class = Blocking
    _bucket_class = Bucket

    @overload
    def transaction(self, function: Callable[[Transaction], T], *, timeout: float | None = ...) -> T: ...

    @overload
    def transaction(
        self, function: Callable[[Transaction], T], *, idempotency_key: str | None, timeout: float | None = ...
    ) -> T | None: ...

    @checked
    def transaction(
        self, function: Callable[[Transaction], T], *, idempotency_key: str | None = None,
        timeout: float | None = None,
    ) -> T | None:
        """Calls the function, and commits its writes atomically. If a key that it read has changed, calls it again.

        Of all calls with one idempotency_key, at most one commits within 24 hours. The others return None.
        """
        steps = transact(Call(self._cluster, timeout), Transaction, function, idempotency_key)
        return cast(T | None, self._driver.run(steps))

    def close(self) -> None:
        self._driver.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


@awaited
class AsyncClient(BaseClient[Async]):
    """A client for asyncio, with the methods of Client. A write that is cancelled may have been applied."""

    _driver_class = Async
    _bucket_class = AsyncBucket

    @overload
    async def transaction(self, function: Callable[[AsyncTransaction], Awaitable[T]], *, timeout: float | None = ...) -> T: ...

    @overload
    async def transaction(
        self, function: Callable[[AsyncTransaction], Awaitable[T]], *, idempotency_key: str | None, timeout: float | None = ...
    ) -> T | None: ...

    @checked
    async def transaction(
        self, function: Callable[[AsyncTransaction], Awaitable[T]], *, idempotency_key: str | None = None,
        timeout: float | None = None,
    ) -> T | None:
        """Calls the function, and commits its writes atomically. If a key that it read has changed, calls it again.

        Of all calls with one idempotency_key, at most one commits within 24 hours. The others return None.
        """
        steps = transact(Call(self._cluster, timeout), AsyncTransaction, function, idempotency_key)
        return cast(T | None, await self._driver.run(steps))

    async def close(self) -> None:
        await self._driver.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
