"""HTTP/1.1 for both drivers: requests, their answers, and the connections that are kept between them.

A function that returns Io yields what the methods of a connection return. The blocking driver sends that straight back,
and the asyncio driver awaits it first.
"""
# mypy: disable-error-code="import"

import re
import select
import ssl
import time
from collections import defaultdict, deque
from collections.abc import Callable, Generator, Mapping
from contextlib import suppress
from typing import Any, Protocol, TypeAlias

import httptools

from ._cluster import Member
from ._encoding import to_bytes
from ._errors import NoAnswer
from ._steps import Response, Send, T
from ._tls import TlsFiles, names_member

Io: TypeAlias = Generator[Any, Any, T]

CHUNK_BYTES = 1 << 16
IDLE_MAX = 30  # seconds. Members close a connection after two idle minutes, and many load balancers after one
TIMEOUT_MAX = 2_000_000  # seconds. A socket takes no infinite timeout
UNFIT_FOR_HEADER = re.compile(r"[\0\r\n]")


class Connection(Protocol):
    """A driver's socket. Its methods raise OSError, which includes TimeoutError."""

    def open(self, host: str, port: int, tls: ssl.SSLContext | None, timeout: float) -> object: ...

    def peer(self) -> tuple[Any, Mapping[str, Any]]:
        """Returns the other side's socket address, and its certificate, which is empty without TLS."""

    def write(self, data: bytes, timeout: float) -> object: ...

    def read(self, timeout: float) -> object:
        """Returns some bytes, or none at the end."""

    def is_quiet(self) -> bool:
        """Reports whether the other side has neither closed the connection nor sent anything that was not read."""

    def close(self) -> None: ...


class Answer:
    """Parses one answer. httptools calls the methods that begin with on_."""

    def __init__(self, connection: Connection, method: str) -> None:
        self.connection = connection
        self.status = 0  # until the headers are complete
        self.headers: dict[str, str] = {}
        self.is_complete = False
        self.keeps_connection = False
        self._has_body = method != "HEAD"
        self._chunks: list[bytes] = []
        self._parser = httptools.HttpResponseParser(self)

    def read(self, timeout: float) -> Io[None]:
        data = yield self.connection.read(timeout)
        if not data:
            if not self.status or "content-length" in self.headers or "transfer-encoding" in self.headers:
                raise ConnectionError("the connection has ended before the whole answer")
            self.is_complete = True
            return
        try:
            self._parser.feed_data(data)
        except (httptools.HttpParserError, httptools.HttpParserUpgrade) as error:
            raise ConnectionError(f"the answer is not HTTP: {error}") from error
        if self.is_complete:
            del self._parser  # it refers to this object, so only the garbage collector would free them

    def take_body(self) -> bytes:
        """Returns the part of the body that has arrived since the last call."""
        body = b"".join(self._chunks)
        self._chunks.clear()
        return body

    def receive(self, silence_max: float) -> Io[bytes]:
        """Performs the effect Receive."""
        with suppress(OSError):
            while not self._chunks and not self.is_complete:
                yield from self.read(min(silence_max, TIMEOUT_MAX))
        return self.take_body()

    def on_message_begin(self) -> None:
        if self.status:
            raise ValueError("a second answer follows")

    def on_header(self, name: bytes, value: bytes) -> None:
        self.headers[name.decode().lower()] = value.decode("utf-8", "surrogateescape")

    def on_headers_complete(self) -> None:
        status = self._parser.get_status_code()
        if status < 200:  # the real answer follows
            self.headers.clear()
            return
        self.status = status
        self.keeps_connection = self._parser.should_keep_alive()
        self.is_complete = not self._has_body

    def on_body(self, chunk: bytes) -> None:
        self._chunks.append(chunk)

    def on_message_complete(self) -> None:
        self.is_complete = self.status != 0


class Pool:
    """The idle connections of one process or event loop.

    Threads share only deques, whose appends and pops are atomic. So there is no lock that a fork could leave locked.
    """

    def __init__(self, new_connection: Callable[[bool], Connection], tls: TlsFiles, size: int) -> None:
        """new_connection is told whether the connection will use TLS."""
        self._new_connection = new_connection
        self._tls = tls
        self._size = size
        # By origin, with the time until which each may be used. The newest is the last.
        self._idle: defaultdict[str, deque[tuple[float, Connection]]] = defaultdict(deque)

    def exchange(self, send: Send) -> Io[tuple[Response, Answer | None]]:
        """Performs the effect Send. For a stream, it also returns the answer, whose connection the caller has to close."""
        request = _encode(send)
        connection = self._take(send.member) or (yield from self._connect(send))
        try:
            answer = yield from _ask(connection, send, request)
            if send.silence_max and answer.status == 200:
                return Response(200, answer.headers, b""), answer
            while not answer.is_complete:
                yield from answer.read(wait_max(send))
        except BaseException as error:
            connection.close()
            if isinstance(error, OSError):
                raise no_answer(send.member, error, was_sent=True) from error
            raise
        idle = self._idle[send.member.origin]
        if answer.keeps_connection and len(idle) < self._size:
            idle.append((time.monotonic() + IDLE_MAX, connection))
        else:
            connection.close()
        return Response(answer.status, answer.headers, answer.take_body()), None

    def close(self) -> None:
        self._size = 0  # for the connections that are in use
        self._close_expired(time.monotonic() + IDLE_MAX)

    def _take(self, member: Member) -> Connection | None:
        with suppress(IndexError):
            while True:
                usable_until, connection = self._idle[member.origin].pop()
                if usable_until > time.monotonic() and connection.is_quiet():
                    return connection
                connection.close()
        return None

    def _connect(self, send: Send) -> Io[Connection]:
        self._close_expired(time.monotonic())
        member = send.member
        member.is_foreign = False
        connection = self._new_connection(member.has_tls)
        try:
            tls = self._tls.context(checks_host=not member.name) if member.has_tls else None
            yield connection.open(member.host, member.port, tls, wait_max(send))
            yield from _identify(connection, send)
        except BaseException as error:
            connection.close()
            if isinstance(error, OSError):
                raise no_answer(member, error, was_sent=False) from error
            raise
        return connection

    def _close_expired(self, now: float) -> None:
        for idle in list(self._idle.values()):
            with suppress(IndexError):
                while idle[0][0] <= now:
                    idle.popleft()[1].close()


def wait_max(send: Send) -> float:
    """Returns how long the next step of an attempt may take. Raises TimeoutError after the call's deadline."""
    left = send.deadline - time.monotonic()
    if left <= 0:
        raise TimeoutError("timed out")
    return min(send.timeout, left, TIMEOUT_MAX)


def no_answer(member: Member, cause: OSError, was_sent: bool) -> NoAnswer:
    error = NoAnswer(f"{member.origin}: {type(cause).__name__} {cause}".strip())
    error._was_refused = not was_sent
    if isinstance(cause, ssl.SSLCertVerificationError):
        error.field = "certificate"
    elif member.is_foreign:
        error.field = "cluster"
    return error


def is_readable(descriptor: int) -> bool:
    if not hasattr(select, "poll"):  # Windows. Elsewhere, select fails for high descriptors
        return bool(select.select([descriptor], [], [], 0)[0])
    poll = select.poll()
    poll.register(descriptor, select.POLLIN)
    return bool(poll.poll(0))


def _encode(send: Send) -> bytes:
    head = f"{send.method} {send.target} HTTP/1.1\r\nHost: {send.member.address}\r\n"
    for name, value in send.headers.items():
        if UNFIT_FOR_HEADER.search(value):
            raise ValueError(f"the header {name} can't have a line break or a zero byte")
        head += f"{name}: {value}\r\n"
    if send.body or send.method in ("POST", "PUT", "PATCH"):
        head += f"Content-Length: {len(send.body)}\r\n"
    return to_bytes(head + "\r\n") + send.body


def _identify(connection: Connection, send: Send) -> Io[None]:
    """Makes sure that a new connection leads to the right cluster, before a login or a request is sent."""
    member = send.member
    (host, port, *_), certificate = connection.peer()
    member.peer = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
    if member.name and member.has_tls and not names_member(certificate, member.name):
        raise ssl.SSLCertVerificationError(f"the certificate does not name the member {member.name}")
    if not member.cluster_id:
        return
    greeting = Send(member, "HEAD", "/healthz", {}, b"", send.timeout, send.deadline)
    answer = yield from _ask(connection, greeting, _encode(greeting))
    if not member.may_be(answer.headers.get("ringd-cluster")):
        member.is_foreign = True
        raise ConnectionError(f"what answers is no member of the cluster {member.cluster_id}: another cluster needs a new client")
    if not answer.keeps_connection:
        raise ConnectionError("the connection has ended after its first answer")


def _ask(connection: Connection, send: Send, request: bytes) -> Io[Answer]:
    """Sends a request, and returns once the headers of its answer have come."""
    with suppress(ConnectionError, ssl.SSLError):  # a member may refuse a request before it has read all of it
        yield connection.write(request, wait_max(send))
    answer = Answer(connection, send.method)
    while not answer.status:
        yield from answer.read(wait_max(send))
    return answer
