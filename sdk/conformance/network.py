"""A relay before each member, with which a case decides the fate of single requests."""

import json
import re
import socket
import socketserver
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, TypeAlias


@dataclass
class Exchange:
    member: str
    head: str
    body: bytes
    client: socket.socket

    def answer(self) -> Iterator[bytes]:
        host, port = self.member.split(":")
        with socket.create_connection((host, int(port))) as member:
            member.sendall(f"{self.head}Connection: close\r\n\r\n".encode() + self.body)
            while chunk := member.recv(1 << 16):
                yield chunk

    def deliver(self) -> bytes:
        """Has the member handle the request, and returns the answer instead of passing it on."""
        return b"".join(self.answer())

    def reply(self, status: int, document: object, headers: str = "") -> None:
        body = json.dumps(document)
        head = f"HTTP/1.1 {status} -\r\nConnection: close\r\nContent-Length: {len(body)}\r\n{headers}"
        self.client.sendall(f"{head}\r\n{body}".encode())


Fate: TypeAlias = Callable[[Exchange], object]
"""Handles a request. The client's connection is closed afterwards."""


def forward(exchange: Exchange) -> None:
    for chunk in exchange.answer():
        exchange.client.sendall(chunk)


def lose_answer(exchange: Exchange) -> None:
    exchange.deliver()


def lose_request(exchange: Exchange) -> None:
    pass


def freeze(exchange: Exchange) -> None:
    exchange.client.recv(1)


def replace_answer(status: int) -> Fate:
    """Loses the member's answer, and sends one of a proxy's own."""
    def fate(exchange: Exchange) -> None:
        exchange.deliver()
        exchange.reply(status, {"error": {"code": "unavailable", "message": "says the proxy"}})

    return fate


def problem(code: str, **fields: object) -> dict[str, Any]:
    return {"error": {"code": code, "message": "says the test", "maybe_applied": code == "unknown", **fields}}


def refuse(status: int, headers: str = "") -> Fate:
    """Answers as a member would. No member sends 502, so that answer is a proxy's."""
    def fate(exchange: Exchange) -> None:
        may_be_retry = "Ringd-Resent" in exchange.head or ("Idempotency-Key" in exchange.head and status != 409)
        exchange.reply(status, "Bad Gateway" if status == 502 else problem("", maybe_applied=may_be_retry), headers)

    return fate


class Network:
    def __init__(self, members: list[str]) -> None:
        self.exchanges: list[Exchange] = []
        self.frozen: set[str] = set()  # members that answer nothing
        self._plan: tuple[str, Iterator[Fate]] = ("", iter(()))
        self._relays = [self._relay(member) for member in members]
        self.addresses = [f"127.0.0.1:{relay.server_address[1]}" for relay in self._relays]

    def plan(self, pattern: str, *fates: Fate) -> None:
        """Sets the fates of the next requests that begin with the pattern, and forgets all earlier requests."""
        self.plan_from(pattern, fates)

    def plan_from(self, pattern: str, fates: Iterable[Fate]) -> None:
        self.exchanges = []
        self._plan = (pattern, iter(fates))

    def seen(self, pattern: str) -> list[Exchange]:
        return [exchange for exchange in self.exchanges if re.match(pattern, exchange.head)]

    def break_connections(self) -> None:
        for exchange in list(self.exchanges):
            with suppress(OSError):
                exchange.client.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        self.break_connections()
        for relay in self._relays:
            relay.shutdown()
            relay.server_close()

    def _handle(self, exchange: Exchange) -> None:
        is_of_call = not exchange.head.startswith("GET /v1/status ")  # a client sends that in the background, at any time
        if is_of_call:
            self.exchanges.append(exchange)
        pattern, fates = self._plan
        if exchange.member in self.frozen:
            freeze(exchange)
        elif is_of_call and re.match(pattern, exchange.head):
            next(fates, forward)(exchange)
        else:
            forward(exchange)

    def _relay(self, member: str) -> socketserver.TCPServer:
        handle_exchange = self._handle

        class Handler(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                with suppress(OSError):
                    head = ""
                    while (line := self.rfile.readline().decode()).strip():
                        head += "" if line.startswith("Connection:") else line
                    length = re.search(r"Content-Length: (\d+)", head, re.IGNORECASE)
                    if head:
                        handle_exchange(Exchange(member, head, self.rfile.read(int(length[1]) if length else 0), self.request))

        relay = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler)
        relay.daemon_threads = True
        relay.socket.listen(128)
        threading.Thread(target=relay.serve_forever, args=[0.01], daemon=True).start()
        return relay
